package engine

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

// Verification is the result of Verify.
type Verification struct {
	// Keys and Bytes count what was read.
	Keys, Bytes int
	// Buckets is the number of wrong buckets in the Merkle tree, and Counts the number of wrong key counts.
	Buckets, Counts int
}

// Verify compares a slot's Merkle tree and key counts with a snapshot of its records, and repairs them if they differ.
// The repair is applied as a difference. Leaves are XORed and counts added, so concurrent writes do not affect it.
func (s *Store) Verify(slot object.Slot) (v Verification, err error) {
	s.verifying.Lock() // or a difference could be applied twice
	defer s.verifying.Unlock()
	var slots SlotSet
	slots.Add(slot)
	repair := s.db.NewBatch()
	repair.Bind()
	snapshot := s.db.Snapshot(&slots)
	var difference storage.Summary
	snapshot.Summaries(storage.Objects, func(_ object.Slot, kept *storage.Summary) { difference.Add(kept, -1) })
	err = record.Scan(s.db, snapshot, storage.Objects, nil, Cursor{}, func(r *record.Stored) bool {
		difference.Replace(&r.Key, 0, storage.FlagsOf(r.Value), object.MerkleLeaf(r.Key.Key, record.Digest(r.Object)))
		v.Keys, v.Bytes = v.Keys+1, v.Bytes+len(r.Key.Name)+len(r.Value)
		return true
	})
	if err = errors.Join(err, snapshot.Close()); err != nil {
		return v, fmt.Errorf("verify slot %d: %w", slot, err)
	}
	v.Buckets, v.Counts = difference.NonZero()
	if v.Buckets+v.Counts > 0 {
		repair.RepairSummary(slot, &difference)
	}
	if err = repair.Commit(); err != nil && err != storage.ErrCleared {
		return v, err
	}
	return v, s.db.Flush()
}

// Total returns the counts of slots; nil means all. They include expired keys that are not yet removed.
func (s *Store) Total(slots *SlotSet) *storage.Summary { return s.db.Total(storage.Objects, slots) }

// Count returns the number of live keys of a database in slots.
func (s *Store) Count(slots *SlotSet, db uint8) int64 { return s.Total(slots).Counts(db).Live }

// SlotAt returns the slot of the n-th key that Count counts, in slot order, or false if there are too few.
func (s *Store) SlotAt(slots *object.SlotSet, db uint8, n int64) (object.Slot, bool) {
	var found object.Slot
	s.db.Summaries(storage.Objects, slots, func(slot object.Slot, sum *storage.Summary) {
		if n >= 0 {
			found, n = slot, n-sum.Counts(db).Live
		}
	})
	return found, n < 0
}

// Keys returns the number of keys in slots over all databases, including tombstones.
func (s *Store) Keys(slots *SlotSet) int64 { return s.Total(slots).Keys() }

// LiveKeys returns the number of keys without the tombstones.
func (s *Store) LiveKeys() int64 {
	total := s.Total(nil)
	return total.Keys() - total.Tombstones
}

// Tree returns a copy of a slot's Merkle tree.
func (s *Store) Tree(slot object.Slot) (tree object.MerkleTree) {
	s.db.Summary(storage.Objects, slot, func(sum *storage.Summary) { tree = sum.Tree })
	return tree
}

// NonEmptySlots returns the slots that hold any object or tombstone.
func (s *Store) NonEmptySlots() *object.SlotSet {
	return s.slotsWhere(func(sum *storage.Summary) bool { return sum.Tree != object.MerkleTree{} })
}

// SlotsOfDB returns the slots that hold a live key of a database.
func (s *Store) SlotsOfDB(db uint8) *SlotSet {
	return s.slotsWhere(func(sum *storage.Summary) bool { return sum.Counts(db).Live > 0 })
}

// Tombstones returns the number of tombstones in slots.
func (s *Store) Tombstones(slots *SlotSet) int64 { return s.Total(slots).Tombstones }

// SlotsWithTombstones returns the slots that hold a tombstone.
func (s *Store) SlotsWithTombstones() *object.SlotSet {
	return s.slotsWhere(func(sum *storage.Summary) bool { return sum.Tombstones > 0 })
}

func (s *Store) slotsWhere(matches func(*storage.Summary) bool) *SlotSet {
	out := &SlotSet{}
	s.db.Summaries(storage.Objects, nil, func(slot object.Slot, sum *storage.Summary) {
		if matches(sum) {
			out.Add(slot)
		}
	})
	return out
}

// KeyChanged returns a number that grows with each change of a key or its hint, and with some changes of others.
func (s *Store) KeyChanged(key object.Key) (n uint64) {
	s.db.Summary(storage.Objects, key.Slot(), func(sum *storage.Summary) { n = sum.Changed })
	return n + uint64(s.base.Hints.Changes(key))
}

// Changed returns the sequence number of the last commit that changed a slot or its hints, or 0 if none has.
func (s *Store) Changed(slot object.Slot) (sequence uint64) {
	for _, space := range [...]storage.Space{storage.Objects, storage.Hints} {
		s.db.Summary(space, slot, func(sum *storage.Summary) { sequence = max(sequence, sum.Changed) })
	}
	return sequence
}
