package serial

import (
	"iter"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine/object"
)

// A write of a key under a pattern is acknowledged when only its leader's store has it. Whoever searches or copies
// another store must therefore let it catch up with its node's votes.

// unappliedKeys yields the keys under a pattern whose changes the local store may miss. It leaves out those that cannot
// be decided, because a majority is missing or lost. registers.mu must be held.
func (s *Service) unappliedKeys(v *view, slots *object.SlotSet) iter.Seq2[object.Slot, object.Key] {
	return func(yield func(object.Slot, object.Key) bool) {
		for r := range s.registers.busy {
			if len(v.patterns) == 0 || len(r.unapplied()) == 0 || r.closed || s.cutOff(v.groupOf(r.slots[0])) {
				continue
			}
			for key := range r.unapplied() {
				if slot := key.Slot(); (slots == nil || slots.Has(slot)) && v.matches(key) && !yield(slot, key) {
					return
				}
			}
		}
	}
}

// FirstUnapplied returns the first slot of a set, not below from, for which CatchUp would wait; or object.Slots.
func (s *Service) FirstUnapplied(slots *object.SlotSet, from object.Slot) object.Slot {
	first := object.Slot(object.Slots)
	s.registers.mu.Lock()
	defer s.registers.mu.Unlock()
	for slot := range s.unappliedKeys(s.view.Load(), slots) {
		if slot >= from {
			first = min(first, slot)
		}
	}
	return first
}

// CatchUp waits until the local store has the acknowledged writes that this node has voted for, in some slots or, if
// that is nil, in all. It reports false if it has given up.
func (s *Service) CatchUp(slots *object.SlotSet) bool {
	complete := make(chan bool, 1)
	read := newWaitingRead(func(overdue coordinator.KeySet) { complete <- len(overdue) == 0 })
	v, all, others := s.view.Load(), &s.registers, map[*group]bool{}
	var keys []object.Key // of those groups
	all.mu.Lock()
	for slot, key := range s.unappliedKeys(v, slots) {
		s.awaitKey(slot, key, read)
		if all.of[slot].accepted.ballot.store != s.Store.Node() {
			others[v.groupOf(slot)], keys = true, append(keys, key)
		}
	}
	all.mu.Unlock()
	for g := range others {
		s.requestEntry(g) // an acceptor applies the changes with the next entry
	}
	read.start()
	inTime := <-complete
	if inTime && len(keys) > 0 {
		s.readFromMajority(keys) // the wait also ends if only other stores could apply a change; they then suffice
	}
	return inTime
}
