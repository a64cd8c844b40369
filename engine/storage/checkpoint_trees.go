package storage

import (
	"math"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
)

// writeTrees saves and deletes trees. On a nearly full disk the deletions are ingested first, since they are small.
func (c *checkpoint) writeTrees() error {
	var dropped []*tree
	if c.db.NearlyFull() {
		c.lock(c.db.allLatches())
		dropped = slices.DeleteFunc(slices.Clone(c.trees), func(t *tree) bool { return !t.dropped })
		c.trees = append(dropped, slices.DeleteFunc(c.trees, func(t *tree) bool { return t.dropped })...)
		c.unlock(c.db.allLatches())
	}
	for i, t := range c.trees {
		if i%rootsTogether == 0 {
			c.prepareTrees(c.trees[i:min(i+rootsTogether, len(c.trees))])
		}
		c.writeTree(t)
		c.treesDone++
		ingest := c.ingestIfLarge
		if c.treesDone == len(dropped) {
			ingest = c.commit
		}
		if err := ingest(); err != nil {
			return err
		}
	}
	return nil
}

func (c *checkpoint) writeTree(t *tree) {
	p := c.lockTree(t)
	t.dirty = false
	var version *btree.Checkpoint
	deletes := false
	switch {
	case t.dropped && t.Pinned():
		c.touchTree(t)
		c.manifest.dropped = append(c.manifest.dropped, treeRef{t.slot(), t.id})
	case t.dropped:
		deletes = t.stored
		c.freeTree(t)
	case t.Dirty():
		version, t.stored = t.Checkpoint(), true
		version.Stamp = c.db.stampFor(t)
	}
	p.handOver()

	if deletes {
		c.deleteTree(t)
	}
	if version != nil {
		c.takenTrees = append(c.takenTrees, takenTree{t, version})
		version.Archive(c.openArchive)
		version.Write(
			func(id btree.PageID, page []byte) { c.put(c.pageRow(c.row[:0], t.id, id), page) },
			func(id btree.PageID, tail []byte) { c.ingest.Extend(c.pageRow(c.row[:0], t.id, id), tail) })
	}
}

// minRangePages is the number of pages from which a tree is deleted by a range tombstone. Every read from a table loads
// all of its range tombstones, so there must be few.
const minRangePages = 256

func (c *checkpoint) deleteTree(t *tree) {
	last := t.LastStored()
	if last >= minRangePages {
		c.ingest.DeleteRange(c.pageRow(nil, t.id, 0), c.pageRow(nil, t.id, math.MaxUint64))
		return
	}
	for id := range last + 1 {
		c.put(c.pageRow(c.row[:0], t.id, id), nil)
	}
}

const rootsTogether = 256

// prepareTrees applies the redo of some trees, unless this is a spill, and reads the roots that deleteTree needs. Those
// reads overlap.
func (c *checkpoint) prepareTrees(trees []*tree) {
	var dropped, behind []*tree
	c.lock(c.db.allLatches())
	for _, t := range trees {
		if t.dropped && t.stored {
			dropped = append(dropped, t)
		} else if t.redo != nil && c.db.replay == nil {
			behind = append(behind, t)
		}
	}
	c.unlock(c.db.allLatches())
	c.db.disk.Overlap(len(dropped), func(i int) { dropped[i].LastStored() })
	c.db.disk.Overlap(len(behind), func(i int) { c.redo(behind[i], true) })
}
