package serial

import (
	"cmp"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Lists of slots, and of things that belong to slots.

func setOf(slots []object.Slot) *object.SlotSet {
	set := &object.SlotSet{}
	addAll(set, slots)
	return set
}

func addAll(set *object.SlotSet, slots []object.Slot) {
	for _, slot := range slots {
		set.Add(slot)
	}
}

func hasAny(set *object.SlotSet, slots []object.Slot) bool {
	return slices.ContainsFunc(slots, set.Has)
}

func changesIn(changes []engine.Proposal, has func(object.Slot) bool) (found []engine.Proposal) {
	for i := range changes {
		if has(changes[i].Slot) {
			found = append(found, changes[i])
		}
	}
	return found
}

// runsOf yields the runs of adjacent items that have the same label.
func runsOf[T any, L comparable](items []T, label func(*T) L) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for rest := items; len(rest) > 0; {
			first, n := label(&rest[0]), 1
			for n < len(rest) && label(&rest[n]) == first {
				n++
			}
			if !yield(rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func bySlot(changes []engine.Proposal) iter.Seq[[]engine.Proposal] {
	return runsOf(changes, func(p *engine.Proposal) object.Slot { return p.Slot })
}

func slotsOf(changes []engine.Proposal) (slots []object.Slot) {
	for run := range bySlot(changes) {
		slots = append(slots, run[0].Slot)
	}
	return slots
}

func keysOf(changes []engine.Proposal) []object.Key {
	keys := make([]object.Key, len(changes))
	for i := range changes {
		keys[i] = changes[i].Key
	}
	return keys
}

// split yields copies of the slots of each replica group, in the order of the groups. Slots keep their order.
func (v *view) split(slots []object.Slot) iter.Seq[[]object.Slot] {
	of, sorted := &v.table.Groups().Of, slices.Clone(slots)
	slices.SortStableFunc(sorted, func(a, b object.Slot) int { return cmp.Compare(of[a], of[b]) })
	return runsOf(sorted, func(slot *object.Slot) uint16 { return of[*slot] })
}
