package ring

import (
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
)

// Group is a replica group: the slots that have the same primaries, in the same order, in both placements.
type Group struct {
	// Slots are sorted.
	Slots []object.Slot
	// Primaries and Next are those of each slot, and Replicas is their union.
	Primaries, Next, Replicas []NodeID
}

// Groups is the replica groups of a Table. It is immutable.
type Groups struct {
	// All is sorted by first slot.
	All []Group
	// Of has each slot's index into All.
	Of [object.Slots]uint16
}

// Groups returns the replica groups, which are computed at the first call.
func (t *Table) Groups() *Groups { return t.groups() }

func (t *Table) findGroups() *Groups {
	groups, byReplicas, i := &Groups{}, map[string]int{}, 0
	for slot := range object.Slot(object.Slots) {
		primaries, next := t.Primaries(slot), t.Next(slot)
		if slot == 0 || !slices.Equal(primaries, groups.All[i].Primaries) || !slices.Equal(next, groups.All[i].Next) {
			name, known := fmt.Sprint(primaries, next), false
			i, known = byReplicas[name]
			if !known {
				i, byReplicas[name] = len(groups.All), len(groups.All)
				groups.All = append(groups.All, Group{nil, primaries, next, slices.Concat(primaries, t.Pending(slot))})
			}
		}
		groups.All[i].Slots, groups.Of[slot] = append(groups.All[i].Slots, slot), uint16(i)
	}
	return groups
}
