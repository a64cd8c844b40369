package storage

import (
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
)

// archive is a snapshot of Pebble from which pinned versions of trees read the pages that a checkpoint has overwritten.
type archive struct {
	*disk.Snapshot
	readers []*btree.Tree
}

// archivePages is called before a tree is written.
func (c *checkpoint) archivePages(version *btree.Checkpoint) {
	if len(version.Readers) == 0 {
		return
	}
	if c.archive == nil {
		c.archive = &archive{Snapshot: c.db.disk.Snapshot()}
		c.db.checkpoints.archives = append(c.db.checkpoints.archives, c.archive)
	}
	c.archive.readers = append(c.archive.readers, version.Readers...)
	version.Archive(c.pagesIn(c.archive.Snapshot))
}

// closeArchives closes the archives without readers, or all.
func (db *DB) closeArchives(all bool) {
	var open []*archive
	for _, a := range db.checkpoints.archives {
		if !all && slices.ContainsFunc(a.readers, (*btree.Tree).Pinned) {
			open = append(open, a)
		} else if err := a.Close(); err != nil {
			db.Fail(err)
		}
	}
	db.checkpoints.archives = open
}
