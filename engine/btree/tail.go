package btree

import (
	"slices"
	"unsafe"
)

// tail is the changes of a leaf since it was last stored whole.
//
// In a tree that is larger than memory, nearly every write changes another leaf. Keeping each until the next checkpoint
// would fill the cache, and rewriting it costs dozens of times the size of the change. So while memory is short, a
// checkpoint only appends the changes to the leaf's row, and an unsaved leaf can be evicted except for them. This
// follows the delta records of the Bw-tree (Levandoski et al., 2013).
//
// Changes are idempotent. It therefore does not matter whether a running checkpoint has already appended some of them.
type tail struct {
	unsaved []byte // what the row may lack: for each change tailSet or tailDelete, and an entry
	length  int    // of all changes, including the stored ones
	alone   bool   // the page has no entries, because they were evicted
}

const tailSet, tailDelete = 1, 2

// maxTail is the length beyond which a leaf is stored whole again. A page that was read with its tail is not wide.
const maxTail = int(maxOffset) - maxBytes

// tailOverhead is the memory of an evicted leaf besides its changes.
const tailOverhead = int64(unsafe.Sizeof(page{}) + unsafe.Sizeof(tail{}))

func (t *tail) size() int {
	if t == nil {
		return 0
	}
	return int(unsafe.Sizeof(*t)) + cap(t.unsaved)
}

// evicted reports whether a node's page, which may be nil, must be read from disk.
func (p *page) evicted() bool { return p == nil || (p.tail != nil && p.tail.alone) }

// tailOfCopy returns the tail for a copy of a node's page, or nil if the copy is to be stored whole.
func (t *Tree) tailOfCopy(n *node, p *page) *tail {
	switch saved := n.saved.Load(); {
	case !saved && p.tail != nil:
		return &tail{unsaved: slices.Clip(p.tail.unsaved), length: p.tail.length}
	case !saved || !p.leaf() || n.id == rootID || t.file.pool.Short == nil || !t.file.pool.Short():
		return nil
	case p.tail != nil:
		return &tail{length: p.tail.length}
	}
	return &tail{}
}

// extendTail adds a change to the tail of a writable leaf.
func (t *Tree) extendTail(p *page, op byte, key string, value []byte) {
	size := 1 + entrySize(key, value)
	if p.tail.length += size; p.tail.length > maxTail {
		t.dropTail(p)
		return
	}
	t.grown -= p.size()
	p.tail.unsaved = appendEntry(append(slices.Grow(p.tail.unsaved, size), op), key, value)
	t.grown += p.size()
}

// dropTail has a writable page stored whole. It precedes any change that the tail does not record, or a change of id.
func (t *Tree) dropTail(p *page) {
	if p.tail != nil {
		t.grown -= int64(p.tail.size())
		p.tail = nil
		t.untailed += p.size()
	}
}

// evictToTail evicts the entries of an unsaved node if it has a tail. f.mu must be held.
func (f *File) evictToTail(n *node) {
	if p := n.page.Load(); p.tail != nil && !p.tail.alone {
		rest := &page{tail: &tail{unsaved: p.tail.unsaved, alone: true}}
		n.page.Store(rest)
		f.account(rest.size() - p.size())
	}
}

// applyTail applies the changes that follow the entries in the data of a leaf, and reports whether they are valid.
func (p *page) applyTail() bool {
	p.tail = &tail{length: len(p.data) - p.live}
	for at := p.live; at < len(p.data); {
		op, encoded := p.data[at], p.data[at+1:]
		if _, ok := measureEntry(encoded); !ok || (op != tailSet && op != tailDelete) {
			return false
		}
		key, _, size := parseEntry(encoded)
		i, found := p.search(key)
		if found {
			p.removeSlot(i)
		}
		if op == tailSet {
			p.insertSlot(i, key, at+1, size)
		}
		at += 1 + size
	}
	return len(p.slots) <= maxEntries
}
