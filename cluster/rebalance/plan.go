package rebalance

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Plan is the predicted outcome of the staged changes together with those in progress.
type Plan struct {
	// Staged are the changes that Commit would begin.
	Staged []Change
	Nodes  []Share
	// Moves is the number of slot copies to make, and Bytes their estimated size.
	Moves int
	Bytes int64
}

// Share is a node's share of the ring before and after a plan.
type Share struct {
	ID string
	// Before and After count the slots of which the node is a primary, and Gains those that it must fetch.
	Before, After, Gains int
	// Weight and Zone are the resulting values.
	Weight int
	Zone   string
	// State is the resulting state.
	State string
}

// planOf compares the current placement with the one that results from all changes in the records.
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
			r.Advance(ring.Done)
		}
		if r.State == ring.Removing { // a deferred removal follows its earlier change
			r.Advance(ring.Done)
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
