package ring

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

func TestGroupsPartitionTheSlots(t *testing.T) {
	three := []Node{{ID: "a", State: Member}, {ID: "b", State: Member}, {ID: "c", State: Member}}
	joining := append(slices.Clone(three), Node{ID: "d", State: Joining, Change: 1, Phase: Filling})
	for want, nodes := range map[int][]Node{1: three[:1], 6: three, 24: joining} {
		table, slots := Build(nodes, 256, 3), 0
		for i, g := range table.Groups().All {
			slots += len(g.Slots)
			for _, slot := range g.Slots {
				if int(table.Groups().Of[slot]) != i || !slices.Equal(g.Primaries, table.Primaries(slot)) ||
					!slices.Equal(g.Next, table.Next(slot)) {
					t.Fatalf("slot %d is in the group of %v and %v", slot, g.Primaries, g.Next)
				}
			}
		}
		if got := len(table.Groups().All); got != want || slots != object.Slots {
			t.Errorf("%d nodes have %d slots in %d groups, want %d groups", len(nodes), slots, got, want)
		}
	}
}
