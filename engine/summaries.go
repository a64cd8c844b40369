package engine

import (
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/summary"
)

// Verification is the result of Verify.
type Verification struct {
	// Keys and Bytes count what was read.
	Keys, Bytes int
	// Buckets is the number of wrong buckets in the Merkle tree, and Counts the number of wrong key counts.
	Buckets, Counts int
}

// Verify compares a slot's Merkle tree and key counts with its rows, and repairs them if they differ.
//
// The shard takes a snapshot and a copy of the tree between two batches, so the two match; the rows are then read
// outside the shard. The repair is applied as a difference. Leaves are XORed and counts added, so concurrent writes do
// not affect it.
func (s *Store) Verify(slot object.Slot) (Verification, error) {
	var v Verification
	b := s.shards.Batch(slot)
	var snapshot *disk.Moment
	var kept summary.Slot
	var resets int
	var err error
	ran := s.shards.Control(slot, func() {
		snapshot, err = s.disk.MomentOf(slot)
		kept, resets = b.Summaries.CopyOf(slot)
	})
	if !ran {
		return v, ErrClosed
	}
	if err != nil {
		return v, fmt.Errorf("verify slot %d: %w", slot, err)
	}
	built, err := summary.Build(snapshot, slot, s.disk.Epoch())
	if closeErr := snapshot.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return v, fmt.Errorf("verify slot %d: %w", slot, err)
	}
	v.Keys, v.Bytes = built.Keys, built.Bytes
	diff := kept.DifferenceTo(&built.Slot)
	v.Buckets, v.Counts = diff.Wrong()
	if v.Buckets+v.Counts == 0 {
		return v, nil
	}
	if !s.shards.Control(slot, func() { err = b.RepairSummary(slot, diff, resets) }) {
		return v, ErrClosed
	}
	return v, err
}

// loadSummaries gives each shard the summaries of its slots.
func (s *Store) loadSummaries() error {
	all, last, err := summary.Load(s.disk)
	if err != nil {
		return err
	}
	s.base.Sequence.Store(last)
	for slot, sum := range all {
		if sum != nil {
			s.shards.Batch(object.Slot(slot)).Summaries.Put(object.Slot(slot), sum)
		}
	}
	return nil
}

// Count returns the number of live keys of a database in slots, including expired keys that are not yet removed.
func (s *Store) Count(slots *object.SlotSet, db uint8) (n int64) {
	for slot := range s.usedSlotsIn(slots).All() {
		n += s.shards.Batch(slot).Summaries.Count(slot, db)
	}
	return n
}

// SlotAt returns the slot of the n-th key that Count counts, in slot order, or false if there are too few.
func (s *Store) SlotAt(slots *object.SlotSet, db uint8, n int64) (object.Slot, bool) {
	for slot := range s.usedSlotsIn(slots).All() {
		n -= s.shards.Batch(slot).Summaries.Count(slot, db)
		if n < 0 {
			return slot, true
		}
	}
	return 0, false
}

// Keys returns the number of keys in slots over all databases, including tombstones.
func (s *Store) Keys(slots *object.SlotSet) (n int64) {
	for slot := range s.usedSlotsIn(slots).All() {
		n += s.shards.Batch(slot).Summaries.Keys(slot)
	}
	return n
}

// Tree returns a copy of a slot's Merkle tree.
func (s *Store) Tree(slot object.Slot) merkle.Tree {
	return s.shards.Batch(slot).Summaries.Tree(slot)
}

// NonEmptySlots returns the slots that hold any object or tombstone.
func (s *Store) NonEmptySlots() *object.SlotSet {
	out := &object.SlotSet{}
	for slot := range s.usedSlots().All() {
		if s.Tree(slot) != (merkle.Tree{}) {
			out.Add(slot)
		}
	}
	return out
}

// Tombstones returns the number of tombstones in slots.
func (s *Store) Tombstones(slots *object.SlotSet) (n int64) {
	for slot := range s.usedSlotsIn(slots).All() {
		n += s.shards.Batch(slot).Summaries.Tombstones(slot)
	}
	return n
}

// SlotsWithTombstones returns the slots that hold a tombstone.
func (s *Store) SlotsWithTombstones() *object.SlotSet {
	out := &object.SlotSet{}
	for slot := range s.usedSlots().All() {
		if s.shards.Batch(slot).Summaries.Tombstones(slot) > 0 {
			out.Add(slot)
		}
	}
	return out
}

// usedSlots returns the slots that hold or once held data. In a small store these are few.
func (s *Store) usedSlots() *object.SlotSet {
	out := &object.SlotSet{}
	for _, b := range s.shards.Batches() {
		b.Summaries.AddBegun(out)
	}
	return out
}

// usedSlotsIn returns the intersection of usedSlots and slots.
func (s *Store) usedSlotsIn(slots *object.SlotSet) *object.SlotSet {
	out := s.usedSlots()
	for i := range out {
		out[i] &= slots[i]
	}
	return out
}

// Changed returns the sequence number of the last batch that changed a slot or its hints, or 0 if none has.
func (s *Store) Changed(slot object.Slot) uint64 {
	return max(s.shards.Batch(slot).Summaries.Changed(slot), s.hints.Changed(slot))
}
