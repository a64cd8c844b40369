package storage

import (
	"sort"
	"unsafe"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// Reading the pages for the logged changes of trees would be most of the time of recovery. So recovery only hands each
// tree its changes, its redo, which are applied when the tree is first used or saved: see Graefe et al., Instant
// Recovery with Write-Ahead Logging (2014). A tree stays dirty until then.

// redo is the logged changes that a tree has yet to get. It is immutable once the store is open.
type redo struct {
	entries []byte
	changes entryCount
	spans   []redoSpan
}

// redoSpan is where one opEntries ends, in redo.entries and in the log.
type redoSpan struct {
	end      int
	position disk.Position
}

func (r *redo) size() int {
	return int(unsafe.Sizeof(*r)) + cap(r.entries) + cap(r.spans)*int(unsafe.Sizeof(redoSpan{}))
}

// add appends changes that end at a position, and reports whether they are well formed.
func (r *redo) add(entries []byte, position disk.Position) bool {
	if len(r.entries)+len(entries) > cap(r.entries) {
		r.entries = mem.Append(mem.Uninitialized(2*cap(r.entries)+len(entries)), r.entries)
	}
	r.entries = append(r.entries, entries...)
	r.spans = append(r.spans, redoSpan{len(r.entries), position})
	return applyEntries(&r.changes, entries)
}

// lengthAt returns the length of the entries up to a position.
func (r *redo) lengthAt(position disk.Position) int {
	n := sort.Search(len(r.spans), func(i int) bool { return r.spans[i].position > position })
	if n == 0 {
		return 0
	}
	return r.spans[n-1].end
}

// entryCount is Entries that only counts the changes.
type entryCount int

func (n *entryCount) Set(string, []byte) { *n++ }
func (n *entryCount) Delete(string)      { *n++ }

// tree returns a tree with all its changes, except during recovery. It needs the latch of the slot.
func (d *dataset) tree(slot object.Slot, id TreeID) *tree {
	t := d.openTree(slot, id)
	if t.redo != nil && d.db.replay == nil {
		t.applyRedo()
	}
	return t
}

func (t *tree) applyRedo() {
	t.write(t.redo.entries)
	t.redo = nil
}

// redo applies the redo of a tree, if it has one. The caller holds no latch, and the pages are read without one.
func (d *dataset) redo(t *tree) {
	p := d.lockTree(t)
	if pending := t.redo; pending != nil {
		keys := lookups{tree: t.Pin()}
		p.Unlock()
		applyEntries(&keys, pending.entries)
		btree.Prefetch(keys.all)
		keys.tree.Unpin()
		p = d.lockTree(t)
	}
	defer p.Unlock()
	if t.redo != nil {
		t.applyRedo()
	}
}
