package btree

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// Source returns a stored page in memory of its own, or nil if there is none.
type Source func(file uint64, id PageID) ([]byte, error)

// Pool is what the files of a store share.
type Pool struct {
	// Read has the current rows. It is nil if nothing is ever saved.
	Read Source
	// Fail is told of a page that cannot be read. The page then appears empty, so all results must be discarded.
	Fail func(error)
	// Admit reports whether a leaf that was just read may stay in memory.
	Admit func() bool
	// Short, which may be nil, reports whether memory is so short that changed leaves should get tails.
	Short func() bool

	// Resident is the bytes of pages in the current versions.
	Resident atomic.Int64
	// Dirtied counts changes of saved pages.
	Dirtied Changes
}

// Changes are running totals of what checkpoints have to save.
type Changes struct {
	// Leaves and Inner are bytes that cannot be evicted until they are saved.
	Leaves, Inner atomic.Int64
	// Tails is how often a tail was begun, or its leaf read again. Recovery has to repeat these reads.
	Tails atomic.Int64
}

// Set copies the totals.
func (c *Changes) Set(from *Changes) {
	c.Leaves.Store(from.Leaves.Load())
	c.Inner.Store(from.Inner.Load())
	c.Tails.Store(from.Tails.Load())
}

// File is a tree whose pages are accounted for, saved and evicted. The caller serializes calls of its methods, and
// excludes them between Writable and Commit. Pinned versions are read without any lock.
type File struct {
	pool    *Pool
	id      uint64
	current *Tree
	readers atomic.Int32 // pins of all versions

	// lastID is the latest id given to a page, and no page above lastStored is on disk. The root's row records it.
	lastID, lastStored atomic.Uint64

	taken   uint64   // the version of the latest checkpoint
	old     []*Tree  // earlier versions that may be pinned
	retired []*node  // their leaves whose rows the next checkpoint overwrites
	freed   []PageID // pages that the next checkpoint deletes
	hand    int64    // the rank at which eviction continues

	mu       sync.Mutex // guards loading and evicting pages, and dropped
	dropped  bool
	resident atomic.Int64
}

// Open returns a stored file. One that was never saved is empty.
func (p *Pool) Open(id uint64) *File {
	f := &File{pool: p, id: id}
	f.current = &Tree{root: storedNode(rootID), file: f, version: versions.Add(1)}
	return f
}

// Pin returns the current version, which does not change until Unpin. The writer copies pages only while a version is
// pinned, so a short read costs it nothing.
func (f *File) Pin() *Tree {
	f.current.Pin()
	return f.current
}

// Current returns the current version without a pin. It may be read until the next call of another method.
func (f *File) Current() *Tree { return f.current }

// Pin adds a pin to a version that is already pinned, or is Current.
func (t *Tree) Pin() {
	t.file.readers.Add(1)
	t.pins.Add(1)
}

// Unpin releases a pin. It may be called from any goroutine.
func (t *Tree) Unpin() {
	t.pins.Add(-1)
	t.file.readers.Add(-1)
}

// Pinned reports whether the version has a pin.
func (t *Tree) Pinned() bool { return t.pins.Load() > 0 }

// Pinned reports whether any version is pinned.
func (f *File) Pinned() bool { return f.readers.Load() > 0 }

// IsCurrent reports whether the file is unchanged since t was pinned.
func (f *File) IsCurrent(t *Tree) bool { return f.current == t }

// Writable returns a version to change and then pass to Commit.
func (f *File) Writable() *Tree {
	if f.current.version == f.taken || f.current.Pinned() {
		return f.current.Fork()
	}
	return f.current
}

// Commit makes t current. It is the result of Writable, or a fork of the current version.
func (f *File) Commit(t *Tree) {
	if t != f.current && f.pool.Read != nil {
		f.old = append(f.old, f.current)
	}
	f.forgetUnpinned()
	for _, o := range t.replaced {
		f.retire(o)
	}
	for _, id := range t.freed {
		if uint64(id) <= f.lastStored.Load() {
			f.freed = append(f.freed, id)
		}
	}
	if t.grown != 0 {
		f.account(t.grown)
	}
	if t.tailed != nil || t.untailed != 0 {
		f.commitTails(t)
	}
	t.grown, t.freed, t.replaced = 0, nil, nil
	f.current = t
}

// commitTails evicts the leaves with tails of a version while the cache is full, because no checkpoint holds back a
// writer that loads them faster than the sweep evicts.
func (f *File) commitTails(t *Tree) {
	f.pool.Dirtied.Leaves.Add(t.untailed)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range t.tailed {
		if !f.pool.Admit() {
			f.evictToTail(n)
		}
	}
	t.tailed, t.untailed = nil, 0
}

// retire leaves a node that was copied to older versions, with its page.
func (f *File) retire(o original) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if counted := o.node.page.Swap(o.page); counted != nil {
		f.account(-counted.size())
	}
	if o.node.owner > f.taken {
		return // no checkpoint has seen it
	}
	switch dirtied := &f.pool.Dirtied; {
	case o.tailed:
		dirtied.Leaves.Add(tailOverhead)
		dirtied.Tails.Add(1)
	case o.page.leaf():
		dirtied.Leaves.Add(o.page.size())
	default:
		dirtied.Inner.Add(o.page.size())
	}
	if len(f.old) > 0 && o.page.leaf() {
		f.retired = append(f.retired, o.node)
	}
}

func (f *File) forgetUnpinned() {
	if len(f.old) == 0 {
		return
	}
	f.old = slices.DeleteFunc(f.old, func(t *Tree) bool { return !t.Pinned() })
	if len(f.old) == 0 {
		f.retired = nil
	}
}

func (f *File) account(bytes int64) {
	f.resident.Add(bytes)
	f.pool.Resident.Add(bytes)
}

// Drop ends the file's use. Its rows must stay on disk while it is Pinned.
func (f *File) Drop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.account(-f.resident.Load())
	f.dropped, f.current, f.freed, f.old, f.retired = true, nil, nil, nil, nil
}

// load reads an evicted page. rest is what is left of it: nil, or its tail.
func (f *File) load(n *node, rest *page) *page {
	var unsaved []byte
	if rest != nil {
		unsaved = rest.tail.unsaved
		f.pool.Dirtied.Tails.Add(1)
	}
	p, err := f.read(f.pool.Read, n.id, unsaved)
	if err == nil && rest != nil {
		p.tail = cmp.Or(p.tail, &tail{})
		p.tail.unsaved = slices.Clip(unsaved)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if loaded := n.page.Load(); !loaded.evicted() {
		return loaded // the node may have been retired meanwhile, and its row overwritten
	}
	if err != nil {
		return f.unreadable(n.id, err)
	}
	// An inner page always stays, because all versions must share the nodes of its children.
	if p.leaf() && (f.dropped || !f.pool.Admit()) {
		return p
	}
	grown := p.size()
	if rest := n.page.Swap(p); rest != nil {
		grown -= rest.size()
	}
	if !f.dropped {
		f.account(grown)
	}
	return p
}

// loadArchived reads a page of an old version, which is not cached: see Checkpoint.Archive.
func (f *File) loadArchived(from Source, id PageID) *page {
	p, err := f.read(from, id, nil)
	if err != nil {
		return f.unreadable(id, err)
	}
	return p
}

func (f *File) unreadable(id PageID, err error) *page {
	f.pool.Fail(fmt.Errorf("page %x of tree %x: %w", id, f.id, err))
	return &page{}
}

// read returns a stored page with further changes applied.
func (f *File) read(from Source, id PageID, unsaved []byte) (*page, error) {
	if from == nil {
		return &page{}, nil
	}
	b, err := from(f.id, id)
	switch {
	case err != nil:
		return nil, err
	case b == nil && id == rootID:
		return &page{}, nil
	case b == nil:
		return nil, ErrCorrupt
	case id == rootID && len(b) >= 8:
		last := binary.LittleEndian.Uint64(b)
		f.lastStored.CompareAndSwap(0, last)
		f.lastID.CompareAndSwap(0, last)
		b = b[8:]
	}
	if len(unsaved) > 0 {
		b = slices.Concat(b, unsaved)
	}
	return decodePage(b)
}
