package engine

import (
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/summary"
)

// Verification is what Verify found in a slot.
type Verification struct {
	// Keys and Bytes are what was read.
	Keys, Bytes int
	// Buckets is the number of buckets of the tree that were wrong, Counts that of wrong counts of keys.
	Buckets, Counts int
}

// Verify compares the tree and the counts of a slot with its rows, and mends them where they differ.
//
// Snapshot and tree are taken by the applier, between two batches, so they are of the same moment; the rows are read
// beside it. What is wrong is mended as a difference: leaves are XORed and counts added, so it makes none to the mending
// what was written meanwhile.
func (s *Store) Verify(slot object.Slot) (Verification, error) {
	var v Verification
	b := s.appliers.Batch(slot)
	var snapshot *disk.Moment
	var kept summary.Slot
	var resets int
	var err error
	ran := s.appliers.Control(slot, func() {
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
	fault := kept.DifferenceTo(&built.Slot)
	v.Buckets, v.Counts = fault.Wrong()
	if v.Buckets+v.Counts == 0 {
		return v, nil
	}
	if !s.appliers.Control(slot, func() { err = b.Mend(slot, fault, resets) }) {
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
			s.appliers.Batch(object.Slot(slot)).Summaries.Put(object.Slot(slot), sum)
		}
	}
	return nil
}

// Count is the number of live keys of a database in the slots of the set. Keys that have expired and are not yet
// removed count.
func (s *Store) Count(slots *object.SlotSet, db uint8) (n int64) {
	for slot := range s.begunOf(slots).All() {
		n += s.appliers.Batch(slot).Summaries.Count(slot, db)
	}
	return n
}

// SlotAt is the slot of the n-th of the keys that Count counts, in the order of slots; false when there are fewer.
func (s *Store) SlotAt(slots *object.SlotSet, db uint8, n int64) (object.Slot, bool) {
	for slot := range s.begunOf(slots).All() {
		if n -= s.appliers.Batch(slot).Summaries.Count(slot, db); n < 0 {
			return slot, true
		}
	}
	return 0, false
}

// Keys is the number of keys of the slots in all databases, tombstones included.
func (s *Store) Keys(slots *object.SlotSet) (n int64) {
	for slot := range s.begunOf(slots).All() {
		n += s.appliers.Batch(slot).Summaries.Keys(slot)
	}
	return n
}

// Tree is a copy of the slot's tree.
func (s *Store) Tree(slot object.Slot) merkle.Tree {
	return s.appliers.Batch(slot).Summaries.Tree(slot)
}

// Holding is the slots that the store holds anything of, tombstones included.
func (s *Store) Holding() *object.SlotSet {
	out := &object.SlotSet{}
	for slot := range s.begun().All() {
		if s.Tree(slot) != (merkle.Tree{}) {
			out.Add(slot)
		}
	}
	return out
}

// Tombstones is the number of tombstones in the slots of the set.
func (s *Store) Tombstones(slots *object.SlotSet) (n int64) {
	for slot := range s.begunOf(slots).All() {
		n += s.appliers.Batch(slot).Summaries.Tombstones(slot)
	}
	return n
}

// Buried is the slots that have tombstones.
func (s *Store) Buried() *object.SlotSet {
	out := &object.SlotSet{}
	for slot := range s.begun().All() {
		if s.appliers.Batch(slot).Summaries.Tombstones(slot) > 0 {
			out.Add(slot)
		}
	}
	return out
}

// begun is the slots that have or had anything: in a store with little in it, far fewer than there are.
func (s *Store) begun() *object.SlotSet {
	out := &object.SlotSet{}
	for _, b := range s.appliers.Batches() {
		b.Summaries.AddBegun(out)
	}
	return out
}

// begunOf is those of a set.
func (s *Store) begunOf(slots *object.SlotSet) *object.SlotSet {
	out := s.begun()
	for i := range out {
		out[i] &= slots[i]
	}
	return out
}

// Changed is the number of the last batch that changed anything in the slot, its hints included; 0 when none has.
func (s *Store) Changed(slot object.Slot) uint64 {
	return max(s.appliers.Batch(slot).Summaries.Changed(slot), s.hints.Changed(slot))
}
