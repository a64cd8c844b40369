package ring

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/object"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

func samePlacement(a, b func(object.Slot) []NodeID) bool {
	for slot := range object.Slot(object.Slots) {
		if !slices.Equal(a(slot), b(slot)) {
			return false
		}
	}
	return true
}

// drawNodes returns random nodes with plausible ring changes.
func drawNodes(t *rapid.T) []Node {
	nodes := members(rapid.IntRange(1, 5).Draw(t, "series"), rapid.IntRange(2, 5).Draw(t, "nodes"))
	for i := range nodes {
		n := &nodes[i]
		n.Zone = rapid.SampledFrom([]string{"", "a", "b", "c"}).Draw(t, "zone")
		n.Weight = rapid.IntRange(1, 3).Draw(t, "weight")
		if i == 0 || rapid.Bool().Draw(t, "stays") {
			continue
		}
		n.Change = uint64(rapid.IntRange(0, 3).Draw(t, "change"))
		n.State = rapid.SampledFrom([]State{Joining, Member, Leaving, Removed, Removing}).Draw(t, "state")
		n.Phase = rapid.SampledFrom([]Phase{Filling, Filling, Filling, Settling}).Draw(t, "phase")
		if n.State == Member && rapid.Bool().Draw(t, "reweighs") {
			n.NextWeight, n.NextZone = rapid.IntRange(1, 3).Draw(t, "next weight"), "c"
		}
		if n.Phase == Settling && (n.State == Joining || n.NextWeight > 0) && rapid.Bool().Draw(t, "dies") {
			n.Removal = uint64(10 + rapid.IntRange(0, 1).Draw(t, "removal"))
		}
	}
	return nodes
}

// TestChangesRunOneAtATime runs random changes phase by phase. Every transition must be between two placements that the
// nodes were bootstrapped for, and all changes must finish.
func TestChangesRunOneAtATime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := drawNodes(t)
		table := Build(nodes, 8, replicas)
		for step := 0; table.Changing(); step++ {
			if step > 3*len(nodes) {
				t.Fatal("it does not come to an end")
			}
			marked := rapid.IntRange(0, len(nodes)-1).Draw(t, "marked first")
			before, wasSettling := table, table.Settling()
			var mixed []Node
			for i := range nodes {
				n := &nodes[(marked+i)%len(nodes)]
				if !table.Participates(n) {
					continue
				}
				if !wasSettling {
					n.Phase = Settling
				} else {
					n.apply()
				}
				if mixed == nil {
					mixed = slices.Clone(nodes) // as seen by a node that has received only one record
				}
			}
			table = Build(nodes, 8, replicas)
			if step == 0 && len(before.Active()) == 1 && Build(mixed, 8, replicas).Changing() == before.Changing() &&
				!samePlacement(Build(mixed, 8, replicas).Primaries, table.Primaries) {
				t.Fatal("half of the news makes another placement")
			}
			if !wasSettling {
				if !samePlacement(table.Primaries, before.Next) || !samePlacement(table.Next, before.Primaries) {
					t.Fatal("settling does not have the placements change places")
				}
			} else if !samePlacement(table.Primaries, before.Primaries) {
				t.Fatal("a change that is done reads elsewhere than while it settled")
			}
		}
		for _, n := range nodes {
			if n.Open() && !stuck(nodes) {
				t.Fatalf("left over: %+v", n)
			}
		}
	})
}

// TestRemovalOfANodeThatIsReadFromFollowsItsChange checks that the placement in use stays until the change is done, and
// is then the starting point of the removal.
func TestRemovalOfANodeThatIsReadFromFollowsItsChange(t *testing.T) {
	nodes := members(12, 5)
	nodes[4].State, nodes[4].Change, nodes[4].Phase = Joining, 7, Settling
	nodes[2].Change, nodes[2].Phase, nodes[2].NextWeight = 7, Settling, 2
	settling := Build(nodes, 8, replicas)
	nodes[4].Removal, nodes[2].Removal = 8, 9
	said := Build(nodes, 8, replicas)
	if !samePlacement(said.Primaries, settling.Primaries) || !samePlacement(said.Next, settling.Next) ||
		said.ChangeID() != settling.ChangeID() ||
		said.Version() == settling.Version() {
		t.Fatal("the change is another because a node is gone")
	}
	nodes[4].apply()
	if half := Build(nodes, 8, replicas); !samePlacement(half.Primaries, settling.Primaries) {
		t.Fatal("half of the news makes another placement")
	}
	nodes[2].apply()
	removal := Build(nodes, 8, replicas)
	if !samePlacement(removal.Primaries, settling.Primaries) || removal.Settling() || !removal.Changing() {
		t.Fatal("the removal does not begin where the change has ended")
	}
	for slot := range object.Slot(object.Slots) {
		if next := removal.Next(slot); slices.Contains(next, nodes[4].ID) || slices.Contains(next, nodes[2].ID) {
			t.Fatal("who is gone has a place")
		}
	}
}

// TestStaleRecords checks that a member record which shows a finished change as open counts as done, and is reported.
func TestStaleRecords(t *testing.T) {
	nodes := members(13, 3)
	nodes[0].Change, nodes[0].Phase, nodes[0].NextWeight = 7, Settling, 2
	nodes[1].Change, nodes[1].Phase = 7, Done
	table := Build(nodes, 8, replicas)
	if table.Changing() || !table.IsStale(nodes[0]) || table.IsStale(nodes[1]) || table.IsStale(nodes[2]) {
		t.Fatal(table.Changing(), table.IsStale(nodes[0]))
	}
}

// stuck reports whether the remaining changes would leave no node.
func stuck(nodes []Node) bool {
	return !slices.ContainsFunc(nodes, func(n Node) bool { return n.State == Member })
}

// TestZonesComeFirst: the primaries of every slot are in as many zones as there can be, before, during and after a
// change.
func TestZonesComeFirst(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := Build(drawNodes(t), 8, replicas)
		for _, p := range []placement{table.current, table.next} {
			zones := map[NodeID]string{}
			count := map[string]bool{}
			for _, n := range p.nodes {
				zones[n.ID], count[n.Zone] = n.Zone, true
			}
			for slot := range object.Slot(object.Slots) {
				met := map[string]bool{}
				for _, id := range p.primaries(slot) {
					met[zones[id]] = true
				}
				if len(met) != min(len(count), replicas, len(p.nodes)) {
					t.Fatalf("slot %d has primaries in %d zones of %d", slot, len(met), len(count))
				}
			}
		}
	})
}

// TestReplacementMovesNothingElse: a node that replaces another takes over just its slots, and the next one too.
func TestReplacementMovesNothingElse(t *testing.T) {
	nodes := members(9, 6)
	before := Build(nodes[:5], vnodes, replicas)
	replace := func(old, by int) *Table {
		nodes[old].State, nodes[old].Change, nodes[old].Phase = Removing, uint64(by), Filling
		nodes[by] = Node{ID: nodes[by].ID, State: Joining, Change: uint64(by), Replaces: nodes[old].ID}
		table := Build(nodes, vnodes, replicas)
		for _, i := range []int{old, by} {
			nodes[i].apply()
		}
		return table
	}
	check := func(table *Table, first, last int) {
		t.Helper()
		for slot := range object.Slot(object.Slots) {
			want := slices.Clone(before.Primaries(slot))
			if i := slices.Index(want, nodes[first].ID); i >= 0 {
				want[i] = nodes[last].ID
			}
			if got := table.Next(slot); !slices.Equal(got, want) {
				t.Fatalf("slot %d: %v, want %v", slot, got, want)
			}
		}
	}
	check(replace(2, 5), 2, 5)
	nodes = append(nodes, members(10, 1)...)
	check(replace(5, 6), 2, 6)
	check(Build(nodes, vnodes, replicas), 2, 6)
}

// TestTheLastMemberStays checks that a change which would leave no node does not run.
func TestTheLastMemberStays(t *testing.T) {
	nodes := members(11, 2)
	for i := range nodes {
		nodes[i].State, nodes[i].Change = Leaving, 1
	}
	if table := Build(nodes, 8, replicas); table.Changing() || len(table.Primaries(0)) != 2 {
		t.Fatalf("%v", fmt.Sprint(table.Primaries(0)))
	}
}
