package storage

import (
	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
)

// Reading the pages for the logged changes of trees would be most of the time of recovery. So recovery only hands each
// tree its changes, its redo, which are applied when the tree is first used or saved: see Graefe et al., Instant
// Recovery with Write-Ahead Logging (2014). A tree stays dirty until then.

// tree returns a tree with all its changes, except during recovery. It needs the latch of the slot.
func (d *dataset) tree(slot object.Slot, id TreeID) *tree {
	t := d.openTree(slot, id)
	if t.redo != nil && d.db.replay == nil {
		t.applyRedo()
	}
	return t
}

func (t *tree) applyRedo() {
	t.write(t.redo)
	t.redo = nil
}

// redo applies the redo of a tree, if it has one. The caller holds no latch, and the pages are read without one.
func (d *dataset) redo(t *tree) {
	p := d.lockTree(t)
	if entries := t.redo; entries != nil {
		keys := lookups{tree: t.Pin()}
		p.Unlock()
		applyEntries(&keys, entries)
		btree.Prefetch(keys.all)
		keys.tree.Unpin()
		p = d.lockTree(t)
	}
	defer p.Unlock()
	if t.redo != nil {
		t.applyRedo()
	}
}
