package btree

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Source appends a stored page to buf. It returns nil if there is none.
type Source func(buf []byte, file uint64, id PageID) ([]byte, error)

// Pool is what the files of a store share.
type Pool struct {
	// Read has the current rows. It is nil if nothing is ever saved.
	Read Source
	// Overlap calls read n times, concurrently, and waits. If it is nil, no page is read ahead.
	Overlap func(n int, read func(i int))
	// Slow, which may be nil, reports whether reads wait for a device, so that scans should read ahead.
	Slow func() bool
	// Fail is told of a page that cannot be read. The page then appears empty, so all results must be discarded.
	Fail func(error)
	// Admit reports whether a leaf that was just read may stay in memory.
	Admit func() bool
	// Short, which may be nil, reports whether memory is so short that leaves should get tails and mini-pages.
	Short func() bool

	// Resident is the bytes of pages in the current versions.
	Resident atomic.Int64
	// Dirtied counts changes of saved pages.
	Dirtied Changes
}

func (p *Pool) short() bool { return p.Short != nil && p.Short() }
func (p *Pool) slow() bool  { return p.Slow != nil && p.Slow() }

// Changes are running totals of what checkpoints have to save.
type Changes struct {
	// Leaves and Inner are bytes that cannot be evicted until they are saved.
	Leaves, Inner atomic.Int64
	// Tails is how often a tail was begun, or its leaf read again. Recovery may have to repeat these reads.
	Tails atomic.Int64
	// Entries is how many were set or deleted.
	Entries atomic.Int64
}

// Set copies the totals.
func (c *Changes) Set(from *Changes) {
	c.Leaves.Store(from.Leaves.Load())
	c.Inner.Store(from.Inner.Load())
	c.Tails.Store(from.Tails.Load())
	c.Entries.Store(from.Entries.Load())
}

// File is a tree whose pages are accounted for, saved and evicted. The caller serializes calls of its methods, and
// excludes them between Writable and Commit. Pinned versions are read without any lock.
type File struct {
	// UsesSinceRead is counted by the caller, and reset when a page is read from disk.
	UsesSinceRead atomic.Int32

	pool    *Pool
	id      uint64
	current *Tree
	readers atomic.Int32 // pins of all versions

	// lastID is the latest id given to a page, and no page above lastStored is on disk. The root's row records it.
	lastID, lastStored atomic.Uint64
	stamp              atomic.Uint64 // see Stamp
	rootRead           atomic.Bool

	taken   uint64   // the version of the latest checkpoint
	old     []*Tree  // earlier versions that may be pinned, oldest first
	retired []*node  // their leaves whose rows the next checkpoint overwrites
	freed   []PageID // pages that the next checkpoint deletes
	hand    int64    // the rank at which eviction continues

	mu       sync.Mutex // guards loading and evicting pages, and dropped
	dropped  bool
	resident atomic.Int64
}

// Open returns a stored file. One that was never saved is empty.
func (p *Pool) Open(id uint64) *File {
	f := &File{}
	f.Init(p, id)
	return f
}

// Init is Pool.Open for a File within another struct.
func (f *File) Init(p *Pool, id uint64) {
	f.pool, f.id = p, id
	f.current = &Tree{root: storedNode(rootID), file: f, version: versions.Add(1)}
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
	t := f.current
	if t.Pinned() {
		t = t.Fork()
	} else if t.version == f.taken {
		t.version = versions.Add(1)
	}
	t.successor, t.exclusive, t.changesMiniPages = true, !f.Pinned(), f.pool.short()
	return t
}

// Commit makes t current. It is the result of Writable, or a fork of the current version.
func (f *File) Commit(t *Tree) {
	if t != f.current && f.pool.Read != nil {
		f.old = append(f.old, f.current)
	}
	f.forgetUnpinned()
	if t.grown != 0 {
		f.account(t.grown)
	}
	if t.nodes != nil {
		f.commitNodes(t.nodes)
	}
	f.pool.Dirtied.Entries.Add(t.writes)
	t.grown, t.writes, t.expected, t.nodes = 0, 0, 0, nil
	f.current = t
}

func (f *File) commitNodes(c *nodeChanges) {
	for _, o := range c.replaced {
		f.retire(o)
	}
	for _, id := range c.freed {
		if uint64(id) <= f.lastStored.Load() {
			f.freed = append(f.freed, id)
		}
	}
	if c.tailed != nil || c.untailed != 0 {
		f.commitTails(c)
	}
}

// commitTails evicts the leaves with tails of a version while the cache is full, because no checkpoint holds back a
// writer that loads them faster than the sweep evicts.
func (f *File) commitTails(c *nodeChanges) {
	f.pool.Dirtied.Leaves.Add(c.untailed)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range c.tailed {
		if !f.pool.Admit() {
			f.shrink(n)
		}
	}
}

// retire leaves a node that was copied to older versions. It keeps its page, unless the copy has a tail: only that
// counts as unsaved, so a placeholder reads the leaf from its row.
func (f *File) retire(o original) {
	f.mu.Lock()
	defer f.mu.Unlock()
	kept, checkpointed := o.page, o.node.owner <= f.taken
	if len(f.old) > 0 && kept.leaf() && (checkpointed || o.tailed != nil) {
		f.retired = append(f.retired, o.node)
		if o.tailed != nil {
			kept = &page{archive: f.pool.Read, tail: kept.tail}
		}
		if !checkpointed { // countDirtied counts only the first change
			f.pool.Dirtied.Leaves.Add(kept.size())
		}
	}
	if counted := o.node.page.Swap(kept); counted != nil {
		f.account(-counted.size())
	}
	f.countDirtied(o)
}

// countDirtied counts the first change of a page since a checkpoint.
func (f *File) countDirtied(o original) {
	switch dirtied := &f.pool.Dirtied; {
	case o.node.owner > f.taken:
	case o.tailed != nil:
		dirtied.Leaves.Add(miniOverhead)
		dirtied.Tails.Add(1)
	case o.page.leaf():
		dirtied.Leaves.Add(o.page.size())
	default:
		dirtied.Inner.Add(o.page.size())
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
