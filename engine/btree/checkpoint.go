package btree

import (
	"cmp"
	"slices"
	"sort"
)

// Checkpoint is the difference between one version of a file and what is on disk. It must be written atomically. A file
// has one at a time.
type Checkpoint struct {
	// Stamp is saved with the version, and means nothing to this package.
	Stamp uint64

	old     []*Tree // File.old
	retired []*node
	tree    *Tree
	freed   []PageID
	nodes   []*node // unsaved
}

// Dirty reports whether the file has unsaved changes.
func (f *File) Dirty() bool { return !f.current.root.saved.Load() }

// Checkpoint takes the current version in constant time. It must be followed by Archive and EndCheckpoint.
func (f *File) Checkpoint() *Checkpoint {
	f.taken = f.current.version
	f.forgetUnpinned()
	f.lastStored.Store(f.lastID.Load())
	c := &Checkpoint{tree: f.Pin(), freed: f.freed, old: slices.Clone(f.old), retired: f.retired}
	f.retired = nil
	return c
}

// Time orders the checkpoints and archives of all files.
type Time uint64

// Now returns a later Time than any before.
func Now() Time { return Time(versions.Add(1)) }

// Archive frees the pages that only older versions need, so that a slow reader costs disk space instead of memory.
//
// It calls open for the oldest reader of each page, with that and all later readers. The result must keep the rows
// while any of these is pinned: as they are before the checkpoint, or as they were at any time after since, unless that
// is 0. A slow reader thus goes on using the same rows, whatever later ones need.
func (c *Checkpoint) Archive(open func(since Time, readers []*Tree) Source) {
	placeholders := make([]*page, len(c.old))
	for _, n := range c.retired {
		i := sort.Search(len(c.old), func(i int) bool { return c.old[i].version >= n.owner })
		if i == len(c.old) { // its readers have ended
			continue
		}
		if placeholders[i] == nil {
			placeholders[i] = &page{archive: open(c.old[i].savedAt, c.old[i:])}
		}
		if n.saved.Load() {
			n.page.Store(placeholders[i])
		} else if p := n.page.Load(); p.archive != nil {
			n.page.Store(&page{archive: placeholders[i].archive, tail: p.tail})
		}
	}
	c.retired = nil
}

// Write calls write with each changed page in order of id, and with nil for a deleted one. For bytes that belong at
// the end of a page's row, it calls extend instead. It needs no lock.
func (c *Checkpoint) Write(write, extend func(id PageID, row []byte)) {
	c.collect(c.tree.root)
	slices.SortFunc(c.nodes, func(a, b *node) int { return cmp.Compare(a.id, b.id) })
	freed := slices.Clone(c.freed)
	slices.Sort(freed)
	buf := rowBuffers.Get().(*rowBuffer)
	defer rowBuffers.Put(buf)
	row := buf[:0]
	for _, n := range c.nodes {
		for ; len(freed) > 0 && freed[0] < n.id; freed = freed[1:] {
			write(freed[0], nil)
		}
		p := n.page.Load()
		if p.tail != nil {
			extend(n.id, p.tail.unsaved)
			continue
		}
		row = row[:0]
		if n.id == rootID {
			row = rootHeader{c.tree.file.lastStored.Load(), c.Stamp}.appendTo(row)
		}
		row = appendPage(row, p)
		write(n.id, row)
	}
	for _, id := range freed {
		write(id, nil)
	}
}

func (c *Checkpoint) collect(n *node) {
	if n.saved.Load() {
		return
	}
	c.nodes = append(c.nodes, n)
	for _, child := range n.page.Load().children {
		c.collect(child.node)
	}
}

// EndCheckpoint ends a checkpoint. Unless it was saved, the next one includes its pages.
func (f *File) EndCheckpoint(c *Checkpoint, saved bool) {
	if saved && f.current != nil {
		for _, n := range c.nodes {
			n.saved.Store(true)
		}
		for _, t := range c.old {
			t.savedAt = cmp.Or(t.savedAt, Now())
		}
		f.freed = slices.Clone(f.freed[len(c.freed):])
	}
	c.tree.Unpin()
	f.forgetUnpinned()
}

// Stamp returns the first Checkpoint.Stamp that the file has read with its root, or 0.
func (f *File) Stamp() uint64 { return f.stamp.Load() }

// LastStored returns an id above which no page is on disk. It may read the root, needs no lock, and works after Drop.
func (f *File) LastStored() PageID {
	if !f.rootRead.Load() {
		buf := rowBuffers.Get().(*rowBuffer)
		defer rowBuffers.Put(buf)
		if _, err := f.read(buf[:0], f.pool.Read, rootID, nil); err != nil {
			f.unreadable(rootID, err)
		}
	}
	return PageID(f.lastStored.Load())
}
