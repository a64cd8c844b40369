package storage

import (
	"maps"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
)

// archive is a snapshot of Pebble from which pinned versions of trees read the pages that a checkpoint has overwritten.
// Each keeps a version of every row of the store that changes, so a slow reader goes on using the same one.
type archive struct {
	*disk.Snapshot
	taken   btree.Time
	readers map[*btree.Tree]struct{}
}

// openArchive is the argument of btree.Checkpoint.Archive, which is called before a tree is written.
func (c *checkpoint) openArchive(since btree.Time, readers []*btree.Tree) btree.Source {
	all := &c.db.checkpoints.archives
	a := c.archive
	if i := slices.IndexFunc(*all, func(a *archive) bool { return since != 0 && a.taken > since }); i >= 0 {
		a = (*all)[i]
	} else if a == nil {
		a = &archive{taken: btree.Now(), readers: map[*btree.Tree]struct{}{}}
		a.Snapshot = c.db.disk.Snapshot()
		c.archive, *all = a, append(*all, a)
	}
	for _, t := range readers {
		a.readers[t] = struct{}{}
	}
	return c.pagesIn(a.Snapshot)
}

// closeArchives closes the archives without readers, or all.
func (db *DB) closeArchives(all bool) {
	var open []*archive
	for _, a := range db.checkpoints.archives {
		maps.DeleteFunc(a.readers, func(t *btree.Tree, _ struct{}) bool { return !t.Pinned() })
		if !all && len(a.readers) > 0 {
			open = append(open, a)
		} else if err := a.Close(); err != nil {
			db.Fail(err)
		}
	}
	db.checkpoints.archives = open
}
