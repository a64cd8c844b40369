package rebalance

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Plan is what changes of the ring would come to, together with those under way.
type Plan struct {
	// Staged are the changes that Commit would begin.
	Staged []Change
	Nodes  []Share
	// Moves is how many copies of slots have to be made, Bytes about how much data that is.
	Moves int
	Bytes int64
}

// Share is a node's share before and after.
type Share struct {
	ID string
	// Before and After are how many slots the node is a primary of, and Gains how many it would have to be filled with.
	Before, After, Gains int
	// Weight and Zone are as they would be.
	Weight int
	Zone   string
	// State is as it would be.
	State string
}

// planOf compares the present placement with that to which all changes that the records tell of lead to.
func planOf(now *ring.Table, records membership.Records, vnodes, replicas int) Plan {
	var plan Plan
	var nodes []ring.Node
	at := map[ring.NodeID]int{}
	for _, r := range records.List() {
		if r.State != ring.Removed {
			at[r.ID] = len(plan.Nodes)
			plan.Nodes = append(plan.Nodes, Share{ID: string(r.ID)})
		}
		if r.State != ring.Joining || r.Change != 0 {
			r.Carry(ring.Done)
		}
		if r.State == ring.Removing { // what it was part of came first
			r.Carry(ring.Done)
		}
		if i, ok := at[r.ID]; ok {
			p := &plan.Nodes[i]
			p.Weight, p.Zone, p.State = int(r.Weight), r.Zone, r.State.String()
		}
		nodes = append(nodes, r.Node())
	}
	after := ring.Build(nodes, vnodes, replicas)
	for slot := range object.Slot(object.Slots) {
		before := now.Primaries(slot)
		for _, id := range before {
			plan.Nodes[at[id]].Before++
		}
		for _, id := range after.Primaries(slot) {
			p := &plan.Nodes[at[id]]
			p.After++
			if !slices.Contains(before, id) {
				p.Gains++
				plan.Moves++
			}
		}
	}
	return plan
}
