package object

import (
	"iter"
	"math/bits"
)

// SlotSet is a set of slots.
type SlotSet [Slots / 64]uint64

// Add adds a slot.
func (s *SlotSet) Add(slot Slot) { s[slot/64] |= 1 << (slot % 64) }

// AddRun adds the slots in [first, end).
func (s *SlotSet) AddRun(first, end Slot) {
	for slot := first; slot < end; slot++ {
		s.Add(slot)
	}
}

// Has reports whether the slot is in the set.
func (s *SlotSet) Has(slot Slot) bool { return s[slot/64]&(1<<(slot%64)) != 0 }

// Without returns the slots of the set that are not in another.
func (s *SlotSet) Without(other *SlotSet) *SlotSet {
	out := &SlotSet{}
	for i := range s {
		out[i] = s[i] &^ other[i]
	}
	return out
}

// All yields the slots in order.
func (s *SlotSet) All() iter.Seq[Slot] { return s.From(0) }

// From yields the slots in order, starting at first. It is fast for a sparse set.
func (s *SlotSet) From(first Slot) iter.Seq[Slot] {
	return func(yield func(Slot) bool) {
		mask := ^uint64(0) << (first % 64)
		for i := int(first / 64); i < len(s); i++ {
			for word := s[i] & mask; word != 0; word &= word - 1 {
				if !yield(Slot(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
			mask = ^uint64(0)
		}
	}
}

// End returns the slot after the last one, or 0 if the set is empty.
func (s *SlotSet) End() Slot {
	for i := len(s) - 1; i >= 0; i-- {
		if s[i] != 0 {
			return Slot(64*i + bits.Len64(s[i]))
		}
	}
	return 0
}

// Len returns the number of slots.
func (s *SlotSet) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// Runs yields each range [first, end) of consecutive slots, in order.
func (s *SlotSet) Runs() iter.Seq2[Slot, Slot] {
	return func(yield func(first, end Slot) bool) {
		first, carry := Slot(0), uint64(0)
		for i, word := range s {
			for edges := word ^ (word<<1 | carry); edges != 0; edges &= edges - 1 {
				if edge := Slot(64*i + bits.TrailingZeros64(edges)); s.Has(edge) {
					first = edge
				} else if !yield(first, edge) {
					return
				}
			}
			carry = word >> 63
		}
		if carry != 0 {
			yield(first, Slots)
		}
	}
}
