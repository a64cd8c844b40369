package storage

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// UsesDevice reports whether reads lately miss the page cache so much that it pays to let the next ones overlap.
func (db *DB) UsesDevice() bool { return db.disk != nil && db.disk.UsesDevice() }

// warmUses is the number of uses without a read from disk after which a tree counts as cached.
const warmUses = 1024

// stillCold counts a use of a tree, and reports whether it may need the disk.
func stillCold(uses *atomic.Int32) bool { return uses.Load() < warmUses && uses.Add(1) < warmUses }

// MayMiss guesses whether a command on a key reads from disk, beyond what was read ahead.
func (db *DB) MayMiss(key *Key, ahead *ReadAhead) bool {
	slot := SlotOf(key.Group)
	d := db.lock(db.latchOf(slot))
	defer d.unlock(db.latchOf(slot))
	if db.applying.Covers(key) { // its tree may be gone already
		return true
	}
	value, known := d.resident(d.partition(slot), key)
	if !known {
		value, known = ahead.get(d, key)
		d.admitRecord(d.partition(slot), key, value)
	}
	return !known || d.mayMissPages(slot, value)
}

// mayMissPages is MayMiss for a record's tree.
func (d *dataset) mayMissPages(slot object.Slot, value []byte) bool {
	if TreeOf(value) == 0 {
		return false
	}
	t := d.openTree(slot, TreeOf(value))
	return t.redo != nil || (!t.Cached() && stillCold(&t.UsesSinceRead))
}
