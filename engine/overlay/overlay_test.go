package overlay

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/internal/testkit"
)

func versions(at int) []causal.Version {
	return []causal.Version{{Dot: causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: causal.Time(at)}}}
}

// Walks over rows and the changes over them show what a map would hold, in both directions and from any name.
func TestChangesStandInTheirPlace(t *testing.T) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 0))
	name := func(i int) object.CellName { return object.CellName(fmt.Sprintf("%c%02d", object.Hash, i)) }
	for round := range 300 {
		var under, over Rows
		want := map[object.CellName]causal.Time{}
		for i := range 20 {
			if rng.IntN(2) == 0 {
				under.Changes.Set(name(i), versions(i+1))
				want[name(i)] = causal.Time(i + 1)
			}
			switch rng.IntN(4) {
			case 0:
				over.Changes.Set(name(i), versions(i+100))
				want[name(i)] = causal.Time(i + 100)
			case 1:
				over.Changes.Set(name(i), nil)
				delete(want, name(i))
			}
		}
		at, most := name(rng.IntN(21)), rng.IntN(22)
		for _, back := range []bool{false, true} {
			var got, wanted []string
			visit := func(c *object.Cell) bool {
				got = append(got, fmt.Sprintf("%q %d", c.Name, c.Versions[0].Dot.Time))
				return len(got) < most
			}
			names := slices.Sorted(maps.Keys(want))
			if back {
				over.OverBack(at, func(visit func(*object.Cell) bool) { under.Back(at, visit) }, visit, visit)
				slices.Reverse(names)
			} else {
				over.Over(at, func(visit func(*object.Cell) bool) { under.Each(at, visit) }, visit, visit)
			}
			for _, n := range names {
				if (n < at) == back && len(wanted) < max(1, most) {
					wanted = append(wanted, fmt.Sprintf("%q %d", n, want[n]))
				}
			}
			if !slices.Equal(got, wanted) {
				t.Fatalf("seed %d, round %d, from %q, back %t: %v, want %v", testkit.Seed, round, at, back, got, wanted)
			}
		}
	}
}

// Counts begin with those from before the first change, which stay as they are.
func TestCountsFollowChanges(t *testing.T) {
	var rows Rows
	position := func(i int) object.CellName { return object.CellName(fmt.Sprintf("%c%08d", object.List, i)) }
	for i := range 10 {
		rows.Changes.Set(position(i), versions(i+1))
	}
	old := Rows{Changes: *rows.Changes.Copy()}
	before, asked := kind.Ranks(&old, object.List), 0
	rankOf := func(w *rank.Widths, r *Rows, i int) int64 {
		return w.Rank(string(position(i)[1:]), kind.WalkOf(r, object.List))
	}
	held := func(object.Kind) *rank.Widths {
		asked++
		return before
	}
	var c Counts
	if !c.None() || c.Of(object.List) != nil {
		t.Error("there are counts before the first change")
	}
	for i := 10; i < 13; i++ {
		rows.Changes.Set(position(i), versions(i+1))
		c.Count(&rows, object.List, string(position(i)[1:]), true, held)
	}
	rows.Changes.Set(position(0), nil)
	c.Count(&rows, object.List, string(position(0)[1:]), false, held)
	now, then := rankOf(c.Of(object.List), &rows, 12), rankOf(before, &old, 9)
	if now != 11 || then != 9 || asked != 1 || !c.Changed(object.List) {
		t.Errorf("the last is the %dth of those that are left, and was the %dth; asked for the old counts %d times",
			now, then, asked)
	}
	c.Count(&rows, object.Stream, "s", true, held)
	if c.Changed(object.Stream) || asked != 1 {
		t.Error("the elements of a stream are counted")
	}
}
