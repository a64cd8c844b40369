package rebalance

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

func idOf(i int) ring.NodeID { return ring.NodeID(fmt.Sprintf("%04x%036x", i, i)) }

func recordOf(i int, state ring.State) membership.Record {
	return membership.Record{
		ID: idOf(i), Host: "h", PeerPort: 1, GossipPort: 2, Weight: 1, Zone: "z", State: state, Replicas: 3,
		Vnodes: 8, Version: 1,
	}
}

func recordsOf(states ...ring.State) membership.Records {
	out := membership.Records{}
	for i, s := range states {
		out[idOf(i)] = recordOf(i, s)
	}
	return out
}

func up(nodes ...int) liveness {
	responding := func(id ring.NodeID) bool {
		return slices.ContainsFunc(nodes, func(i int) bool { return idOf(i) == id })
	}
	return liveness{alive: responding, responded: responding}
}

func TestImpossibleChanges(t *testing.T) {
	name := func(i int) string { return string(idOf(i)) }
	records := recordsOf(ring.Member, ring.Member, ring.Joining, ring.Removed, ring.Leaving)
	leaving := records[idOf(4)]
	leaving.Change = 9
	records[idOf(4)] = leaving
	for _, c := range []struct {
		why     string
		changes []Change
		want    error
	}{
		{"nobody", []Change{{Kind: Leave, Node: "ffff"}}, ErrUnknownNode},
		{"too short a name", []Change{{Kind: Leave, Node: "000"}}, ErrUnknownNode},
		{"a removed node", []Change{{Kind: Leave, Node: name(3)}}, ErrUnknownNode},
		{"a dead node leaves", []Change{{Kind: Leave, Node: name(1)}}, ErrChange},
		{"a joining node leaves", []Change{{Kind: Leave, Node: name(2)}}, ErrChange},
		{"all leave", []Change{{Kind: Leave, Node: name(0)}, {Kind: Remove, Node: name(1)}}, ErrChange},
		{"a living node is removed", []Change{{Kind: Remove, Node: name(0)}}, ErrChange},
		{"a living node is replaced", []Change{{Kind: Replace, Node: name(0), By: name(2)}}, ErrChange},
		{"by one with data", []Change{{Kind: Replace, Node: name(1), By: name(0)}}, ErrChange},
		{"by itself", []Change{{Kind: Replace, Node: name(1), By: name(1)}}, ErrChange},
		{"by one that does other things",
			[]Change{{Kind: Join, Node: name(2)}, {Kind: Replace, Node: name(1), By: name(2)}}, ErrChange},
		{"a member joins", []Change{{Kind: Join, Node: name(0)}}, ErrChange},
		{"too heavy", []Change{{Kind: Weight, Node: name(0), Weight: 65}}, ErrChange},
		{"weightless", []Change{{Kind: Weight, Node: name(0)}}, ErrChange},
		{"one that leaves", []Change{{Kind: Zone, Node: name(4), Zone: "y"}}, ErrChange},
		{"a zone of two lines", []Change{{Kind: Zone, Node: name(0), Zone: "a b\nc"}}, ErrChange},
		{"a long zone", []Change{{Kind: Zone, Node: name(0), Zone: strings.Repeat("z", 65)}}, ErrChange},
		{"two at one node", []Change{{Kind: Weight, Node: name(0), Weight: 2}, {Kind: Leave, Node: name(0)}},
			ErrChange},
	} {
		if changed, err := compose(records, c.changes, 1, up(0, 2)); !errors.Is(err, c.want) || changed != nil {
			t.Errorf("%s: %v, %d records", c.why, err, len(changed))
		}
	}
}

func TestChangesOfOneCommitHaveOneNumber(t *testing.T) {
	records := recordsOf(ring.Member, ring.Member, ring.Joining, ring.Member, ring.Member)
	changed, err := compose(records, []Change{
		{Kind: Replace, Node: string(idOf(1)), By: "0002"}, {Kind: Leave, Node: "0003"},
		{Kind: Weight, Node: "0004", Weight: 3}, {Kind: Zone, Node: "0004", Zone: "y"},
	}, 7, up(0, 2, 3, 4))
	if err != nil || len(changed) != 4 {
		t.Fatalf("%v, %d records", err, len(changed))
	}
	for i, want := range []ring.State{ring.Removing, ring.Joining, ring.Leaving, ring.Member} {
		if r := changed[i]; r.State != want || r.Change != 7 || r.Phase != ring.Filling {
			t.Errorf("%+v", r)
		}
	}
	if changed[1].Replaces != idOf(1) || changed[3].NextWeight != 3 || changed[3].NextZone != "y" ||
		changed[3].Zone != "z" {
		t.Errorf("%+v", changed)
	}
	if records[idOf(1)].State != ring.Member {
		t.Error("the records were changed in place")
	}
}

// A node that is lost while leaving must neither block the change nor be part of another placement.
func TestRemovalOfALeavingNodeKeepsItsChange(t *testing.T) {
	records := recordsOf(ring.Member, ring.Member, ring.Leaving)
	leaving := records[idOf(2)]
	leaving.Change, leaving.Phase = 9, ring.Settling
	records[idOf(2)] = leaving
	changed, err := compose(records, []Change{{Kind: Remove, Node: string(idOf(2))}}, 10, up(0, 1))
	if err != nil || len(changed) != 1 || changed[0].State != ring.Removing || changed[0].Change != 9 ||
		changed[0].Phase != ring.Settling {
		t.Fatalf("%+v, %v", changed, err)
	}
}

// A node that is lost while its change settles keeps its part in that change and is removed by the next, in which
// another node may replace it.
func TestRemovalWhileAChangeSettles(t *testing.T) {
	records := recordsOf(ring.Member, ring.Joining, ring.Member, ring.Joining, ring.Member)
	for _, i := range []int{1, 2} {
		r := records[idOf(i)]
		r.Change, r.Phase = 9, ring.Settling
		if r.State == ring.Member {
			r.NextWeight = 2
		}
		records[idOf(i)] = r
	}
	changed, err := compose(records, []Change{
		{Kind: Remove, Node: string(idOf(1))}, {Kind: Replace, Node: string(idOf(2)), By: string(idOf(3))},
	}, 10, up(0, 3, 4))
	if err != nil || len(changed) != 3 {
		t.Fatalf("%+v, %v", changed, err)
	}
	for _, r := range changed[:2] {
		if r.Removal != 10 || r.Change != 9 || r.Phase != ring.Settling {
			t.Errorf("%+v", r)
		}
		if r.Advance(ring.Done); r.State != ring.Removing || r.Change != 10 ||
			r.Phase != ring.Filling || r.Removal != 0 {
			t.Errorf("%+v", r)
		}
	}
	if by := changed[2]; by.Replaces != idOf(2) || by.Change != 10 || by.State != ring.Joining {
		t.Errorf("%+v", by)
	}
	records.Merge(bump(changed))
	for _, again := range []Change{
		{Kind: Remove, Node: string(idOf(1))}, {Kind: Replace, Node: string(idOf(2)), By: string(idOf(3))},
	} { // restarting them would restart their wait
		if _, err := compose(records, []Change{again}, 11, up(0, 3, 4)); !errors.Is(err, ErrChange) {
			t.Errorf("asked for twice: %+v: %v", again, err)
		}
	}
}

// If the last member is lost while another leaves, the leave is canceled, unless it is part of the same request.
func TestWhoLeavesStaysWhenNobodyElseIsLeft(t *testing.T) {
	records := recordsOf(ring.Leaving, ring.Member, ring.Removed)
	leaving := records[idOf(0)]
	leaving.Change, leaving.Phase = 9, ring.Settling
	records[idOf(0)] = leaving
	changed, err := compose(records, []Change{{Kind: Remove, Node: string(idOf(1))}}, 10, up(0))
	if err != nil || len(changed) != 2 || changed[0].State != ring.Member || changed[0].Change != 0 ||
		changed[1].State != ring.Removing {
		t.Fatalf("%+v, %v", changed, err)
	}
	if _, err := compose(records, []Change{{Kind: Leave, Node: string(idOf(1))}}, 10,
		up(0, 1)); !errors.Is(err, ErrChange) {
		t.Errorf("the last member leaves: %v", err)
	}
}

// A partitioned node must not remove the nodes that it cannot reach, because the removal would spread when the
// partition heals.
func TestANodeThatMayBeCutOffRemovesNobody(t *testing.T) {
	records := recordsOf(ring.Member, ring.Member, ring.Member, ring.Joining)
	remove := []Change{{Kind: Remove, Node: string(idOf(1))}}
	if _, err := compose(records, remove, 10, up(0, 3)); !errors.Is(err, errCutOff) {
		t.Errorf("one of three: %v", err)
	}
	if _, err := compose(records, remove, 10,
		liveness{alive: up(0, 2).alive, responded: up(0).responded}); !errors.Is(err, errCutOff) {
		t.Errorf("one of three, and one that is not known to be missed: %v", err)
	}
	if _, err := compose(records, remove, 10, up(0, 2)); err != nil {
		t.Errorf("two of three: %v", err)
	}
	remove[0].Force = true
	if _, err := compose(records, remove, 10, up(0)); err != nil {
		t.Errorf("forced: %v", err)
	}
}

// bump makes records newer.
func bump(records []membership.Record) []membership.Record {
	for i := range records {
		records[i].Version++
	}
	return records
}

// A replacement that is lost during its bootstrap is replaced within the same change.
func TestReplacementOfAJoiningNode(t *testing.T) {
	records := recordsOf(ring.Member, ring.Removing, ring.Joining, ring.Joining)
	for _, i := range []int{1, 2} {
		r := records[idOf(i)]
		r.Change = 9
		records[idOf(i)] = r
	}
	changed, err := compose(records, []Change{{Kind: Replace, Node: string(idOf(2)), By: string(idOf(3))}}, 10,
		up(0, 3))
	if err != nil || len(changed) != 2 || changed[0].State != ring.Removed || changed[1].Change != 9 ||
		changed[1].Replaces != idOf(2) {
		t.Fatalf("%+v, %v", changed, err)
	}
}

// TestPossibleChangesComeAbout commits whatever is possible and carries it out: a member is always left, records stay
// valid, and every slot has its primaries.
func TestPossibleChangesComeAbout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		states := []ring.State{ring.Member}
		for range rapid.IntRange(1, 4).Draw(t, "nodes") {
			states = append(states,
				rapid.SampledFrom([]ring.State{ring.Member, ring.Member, ring.Joining, ring.Removed}).Draw(t, "state"))
		}
		records := recordsOf(states...)
		node := rapid.IntRange(0, len(states)-1)
		var changes []Change
		for range rapid.IntRange(1, 3).Draw(t, "changes") {
			changes = append(changes, Change{
				Kind: Kind(rapid.IntRange(0, int(Zone)).Draw(t, "kind")), Node: string(idOf(node.Draw(t, "node"))),
				By: string(idOf(node.Draw(t, "by"))), Weight: rapid.IntRange(0, 3).Draw(t, "weight"),
				Force: rapid.Bool().Draw(t, "force"),
			})
		}
		answers := up(rapid.SliceOfN(node, 0, len(states)).Draw(t, "up")...)
		changed, err := compose(records, changes, 1, answers)
		if err != nil {
			if changed != nil {
				t.Fatal("an error, and changes")
			}
			return
		}
		for _, r := range changed {
			records[r.ID] = r
		}
		members := 0
		var nodes []ring.Node
		for _, r := range records.List() {
			if r.State != ring.Joining || r.Change != 0 {
				r.Advance(ring.Done)
			}
			if _, err := membership.Decode(membership.Encode([]membership.Record{r})); err != nil {
				t.Fatal(err)
			}
			if r.State == ring.Member {
				members++
			}
			nodes = append(nodes, r.Node())
		}
		table := ring.Build(nodes, 8, 3)
		if members == 0 || len(table.Primaries(0)) != min(3, members) || table.Changing() {
			t.Fatalf("%d members, %d primaries", members, len(table.Primaries(0)))
		}
	})
}

// A replacement inherits weight and zone, so that slots move only between the two nodes. It keeps values that it sets
// itself.
func TestAReplacementTakesOverWeightAndZone(t *testing.T) {
	records := recordsOf(ring.Member, ring.Member, ring.Member, ring.Member, ring.Joining)
	for i := range 4 {
		r := records[idOf(i)]
		r.Weight, r.Zone = uint16(1+i), fmt.Sprint("z", i%3)
		records[idOf(i)] = r
	}
	by := records[idOf(4)]
	by.Zone = ""
	records[by.ID] = by
	var nodes []ring.Node
	for _, r := range records.List() {
		nodes = append(nodes, r.Node())
	}
	now := ring.Build(nodes, 256, 3)
	planned := func() (Plan, Share) {
		changed, err := compose(records, []Change{{Kind: Replace, Node: string(idOf(3)), By: string(idOf(4))}}, 7,
			up(0, 1, 2, 4))
		if err != nil {
			t.Fatal(err)
		}
		after := membership.Records{}
		after.Merge(records.List())
		after.Merge(bump(changed))
		plan := planOf(now, after, 256, 3)
		return plan, plan.Nodes[4]
	}
	if plan, taker := planned(); taker.Weight != 4 || taker.Zone != "z0" || plan.Moves != plan.Nodes[3].Before ||
		taker.Gains != plan.Moves {
		t.Errorf("%+v", plan)
	}
	by.Weight, by.Zone = 2, "other"
	records[by.ID] = by
	if _, taker := planned(); taker.Weight != 2 || taker.Zone != "other" {
		t.Errorf("%+v", taker)
	}
}

func TestNodesAreFoundByAddress(t *testing.T) {
	records := recordsOf(ring.Member, ring.Removed, ring.Member, ring.Joining, ring.Member)
	for i, host := range []string{"a", "a", "b", "b", "::1"} {
		r := records[idOf(i)]
		r.Host, r.Port = host, 6379
		records[r.ID] = r
	}
	for name, want := range map[string]int{"a:6379": 0, "A:6379": 0, "[::1]:6379": 4} {
		if r, err := findRecord(records, name); err != nil || r.ID != idOf(want) {
			t.Errorf("%s is %s: %v", name, r.ID, err)
		}
	}
	for _, name := range []string{"a", "a:637", "b:6379"} {
		if _, err := findRecord(records, name); !errors.Is(err, ErrUnknownNode) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A staged change follows its node to another address, and the plan then shows its id.
func TestAChangeStaysWithItsNode(t *testing.T) {
	records := recordsOf(ring.Member, ring.Member, ring.Member)
	setHosts := func(hosts ...string) {
		for i, host := range hosts {
			r := records[idOf(i)]
			r.Host, r.Port = host, 6379
			records[r.ID] = r
		}
	}
	changes := []Change{{Kind: Leave, Node: "b:6379"}}
	for _, step := range []struct {
		hosts []string
		shown string
	}{{[]string{"a", "b", "c"}, "b:6379"}, {[]string{"a", "c", "b"}, string(idOf(1))}} {
		setHosts(step.hosts...)
		changed, err := compose(records, changes, 1, up(0, 1, 2))
		if err != nil || len(changed) != 1 || changed[0].ID != idOf(1) {
			t.Errorf("with the hosts %v: %+v, %v", step.hosts, changed, err)
		}
		if got := changes[0].shown(records); got.Node != step.shown || got.By != "" {
			t.Errorf("with the hosts %v it is shown as %+v", step.hosts, got)
		}
	}
}
