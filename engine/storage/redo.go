package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// Reading the pages for the logged changes of trees would be most of the time of recovery. So recovery only hands each
// tree its changes, its redo, which are applied when the tree is first used or saved: see Graefe et al., Instant
// Recovery with Write-Ahead Logging (2014). A tree stays dirty until then.

// redo is the changes that a tree has yet to get. For each opEntries it has, as uvarints, the position of its end in
// the log and the length of its changes, and then those.
type redo []byte

func (r redo) with(entries []byte, position disk.Position) redo {
	if more := 2*binary.MaxVarintLen64 + len(entries); len(r)+more > cap(r) {
		r = mem.Append(mem.Uninitialized(2*cap(r)+more), r)
	}
	return wire.AppendBytes(binary.AppendUvarint(r, uint64(position)), entries)
}

// each visits the changes in order, with their offsets in r.
func (r redo) each(visit func(c change, at int, position disk.Position)) {
	for all := wire.NewReader(r); all.Len() > 0; {
		position := disk.Position(all.Uvarint())
		for in := wire.NewReader(all.Bytes()); in.Len() > 0; {
			at := len(r) - all.Len() - in.Len()
			visit(readChange(&in), at, position)
		}
	}
}

// applyTo applies the changes after a position.
func (r redo) applyTo(to Entries, after disk.Position) {
	r.each(func(c change, _ int, position disk.Position) {
		if position > after {
			c.applyTo(to)
		}
	})
}

// tree returns a tree with all its changes, except during recovery. It needs the latch of the slot.
func (d *dataset) tree(slot object.Slot, id TreeID) *tree {
	t := d.openTree(slot, id)
	if t.redo != nil && d.db.replay == nil {
		t.applyRedo()
	}
	return t
}

func (t *tree) applyRedo() {
	saved, version := t.savedAt(), t.Writable()
	version.Expect(len(t.redo))
	t.redo.applyTo(version, saved)
	t.Commit(version)
	t.redo = nil
}

// redo applies the redo of a tree, if it has one. The caller holds no latch, and the pages are read without one. Only
// a checkpoint can rely on the rows of a cleared dataset, since the next one deletes them.
func (d *dataset) redo(t *tree, forCheckpoint bool) {
	due := func() bool { return t.redo != nil && (forCheckpoint || !d.cleared) }
	p := d.lockTree(t)
	if pending := t.redo; due() {
		keys := lookups{tree: t.Pin()}
		p.Unlock()
		pending.applyTo(&keys, 0)
		btree.Prefetch(keys.all)
		keys.tree.Unpin()
		p = d.lockTree(t)
	}
	defer p.Unlock()
	if due() {
		t.applyRedo()
	}
}
