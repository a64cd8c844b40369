package storage

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
)

// UsesDevice reports whether a read has lately missed the page cache, so that it pays to let the next ones overlap.
func (db *DB) UsesDevice() bool { return db.disk != nil && db.disk.UsesDevice() }

// warmUses is the number of uses without a read from disk after which a tree counts as cached.
const warmUses = 1024

// stillCold counts a use of a tree, and reports whether it may need the disk.
func stillCold(uses *atomic.Int32) bool { return uses.Load() < warmUses && uses.Add(1) < warmUses }

// MayMiss guesses whether a command on a key reads from disk, beyond what was read ahead.
func (db *DB) MayMiss(key *Key, writes bool, ahead *ReadAhead) bool {
	slot := SlotOf(key.Group)
	d := db.lock(db.latchOf(slot))
	defer d.unlock(db.latchOf(slot))
	value, known := d.resident(d.partition(slot), key)
	if !known && !db.applying.Held() {
		value, known = ahead.get(d, key)
		d.admitRecord(d.partition(slot), key, value)
	}
	return !known || db.applying.Held() || d.mayMissPages(slot, value, writes)
}

// mayMissPages is MayMiss for a record's tree and the expiry index.
func (d *dataset) mayMissPages(slot object.Slot, value []byte, writes bool) bool {
	id := TreeOf(value)
	return (id != 0 && stillCold(&d.tree(slot, id).UsesSinceRead)) || (writes && stillCold(&d.indexUses))
}

// ReadPages reads the pages that the commit will change concurrently, and without a latch.
func (b *Batch) ReadPages() {
	var keys lookups
	for i := range b.spans {
		if s := &b.spans[i]; s.fork == nil {
			if keys.tree = b.db.pinIfOpen(s.slot, s.tree); keys.tree != nil {
				defer keys.tree.Unpin()
				applyEntries(&keys, b.ops[s.start:s.end])
			}
		}
	}
	btree.Prefetch(keys.all)
}

// pinIfOpen is Tree for one that may have been dropped.
func (db *DB) pinIfOpen(slot object.Slot, id TreeID) *btree.Tree {
	d := db.lock(db.latchOf(slot))
	defer d.unlock(db.latchOf(slot))
	if id != IndexTree && d.partition(slot).trees[id] == nil {
		return nil
	}
	return d.tree(slot, id).Pin()
}
