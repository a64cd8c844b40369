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
	unsaved []byte // the changes that the row may lack
	length  int    // of all changes, including the stored ones if the leaf was read
}

// maxTail is the length beyond which a leaf is stored whole again. A page that was read with its tail is then not wide.
// Redo sees neither the leaf nor its stored tail, and may add as much again to both, until the leaf is next changed.
const maxTail = int(maxOffset) - maxBytes

func (t *tail) size() int {
	if t == nil {
		return 0
	}
	return int(unsafe.Sizeof(*t)) + cap(t.unsaved)
}

// value returns a copy of a tail, which may be nil.
func (t *tail) value() tail {
	if t == nil {
		return tail{}
	}
	return *t
}

// change is encoded as op and an entry.
type change struct {
	op    byte
	key   string
	value []byte
}

const tailSet, tailDelete = 1, 2

func (c change) size() int { return 1 + entrySize(c.key, c.value) }

// entries returns how many entries have the key after the change.
func (c change) entries() int64 {
	if c.op == tailSet {
		return 1
	}
	return 0
}

// live returns the size of those entries.
func (c change) live() int { return int(c.entries()) * entrySize(c.key, c.value) }

func (c change) appendTo(b []byte) []byte {
	return appendEntry(append(slices.Grow(b, c.size()), c.op), c.key, c.value)
}

func lastChange(changes []byte, of string) (last change, found bool) {
	for len(changes) > 0 {
		key, value, size := parseEntry(changes[1:])
		if key == of {
			last, found = change{changes[0], key, value}, true
		}
		changes = changes[1+size:]
	}
	return last, found
}

// appendOthers appends the changes of all keys but one.
func appendOthers(b, changes []byte, except string) []byte {
	for len(changes) > 0 {
		key, _, size := parseEntry(changes[1:])
		if key != except {
			b = append(b, changes[:1+size]...)
		}
		changes = changes[1+size:]
	}
	return b
}

// tailOfCopy returns the tail for a copy of a node's page, or nil if the copy is to be stored whole.
func (t *Tree) tailOfCopy(n *node, p *page) *tail {
	switch saved := n.saved.Load(); {
	case !saved && p.tail != nil:
		return &tail{unsaved: slices.Clip(p.tail.unsaved), length: p.tail.length}
	case !saved || !p.leaf() || n.id == rootID || !t.file.pool.short():
		return nil
	}
	return &tail{length: p.tail.value().length}
}

// extendTail adds a change to the tail of a writable leaf.
func (t *Tree) extendTail(p *page, c change) {
	if p.tail.length += c.size(); p.tail.length > maxTail {
		t.dropTail(p)
		return
	}
	t.grown -= p.size()
	p.tail.unsaved = c.appendTo(p.tail.unsaved)
	t.grown += p.size()
}

// dropTail has a writable page stored whole. It precedes any change that the tail does not record, or a change of id.
func (t *Tree) dropTail(p *page) {
	if p.tail != nil {
		t.grown -= int64(p.tail.size())
		p.tail = nil
		t.changes().untailed += p.size()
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
			p.remove(i)
		}
		if op == tailSet {
			p.insertSlot(i, key, at+1, size)
		}
		at += 1 + size
	}
	return len(p.slots) <= maxEntries
}
