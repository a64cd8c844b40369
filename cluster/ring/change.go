package ring

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// change is the ring change in progress, derived from the member records: the placements before and after it.
//
// Changes run one at a time, so that every intermediate placement has nodes that were bootstrapped for it. With two
// concurrent changes, finishing only one would produce a placement that received no writes. The change with the lowest
// number runs first. All removals are included in it, because a permanently lost node cannot take part in later
// changes. A settling change takes precedence, because its placement is already in use.
type change struct {
	before, after []Node // the nodes that hold data
	active        []uint64
	settling      bool
	phases        map[uint64]Phase // of all changes
}

// resolve finds the change in progress. nodes must be sorted by id.
func resolve(nodes []Node) change {
	nodes, phases := withPhases(nodes)
	c := change{
		phases:   phases,
		settling: slices.ContainsFunc(nodes, func(n Node) bool { return n.Open() && n.Phase == Settling }),
	}
	first := uint64(0)
	for i := range nodes {
		if n := &nodes[i]; n.Open() && n.State != Removing && (first == 0 || n.Change < first) {
			first = n.Change
		}
	}
	takesPart := func(n *Node) bool {
		if c.settling {
			return n.Open() && n.Phase == Settling
		}
		return n.Open() && (n.Change == first || n.State == Removing || removes(nodes, n.Change))
	}
	for _, n := range nodes {
		if n.State != Joining && n.State != Removed {
			c.before = append(c.before, n)
		}
		if takesPart(&n) {
			c.active = append(c.active, n.Change)
			n.apply()
		}
		if n.State != Joining && n.State != Removed {
			c.after = append(c.after, n)
		}
	}
	if len(c.after) == 0 {
		c.after, c.active, c.settling = c.before, nil, false // no node would remain, so the change cannot run
	}
	slices.Sort(c.active)
	c.active = slices.Compact(c.active)
	return c
}

// withPhases sets each node's phase to that of its change, and applies the changes that are done.
func withPhases(nodes []Node) ([]Node, map[uint64]Phase) {
	nodes = slices.Clone(nodes)
	phases := map[uint64]Phase{}
	for i := range nodes {
		phases[nodes[i].Change] = max(phases[nodes[i].Change], nodes[i].Phase)
		if follows := nodes[i].Follows; follows != 0 {
			phases[follows] = Done
		}
	}
	for i := range nodes {
		n := &nodes[i]
		for n.Open() { // a deferred removal may follow
			n.Phase = phases[n.Change]
			if n.Phase != Done {
				break
			}
			n.apply()
		}
	}
	return nodes, phases
}

// removes reports whether a change removes a lost node. The node that replaces it belongs to the same change.
func removes(nodes []Node, change uint64) bool {
	return slices.ContainsFunc(nodes,
		func(n Node) bool { return n.Change == change && n.Open() && n.State == Removing })
}

// tokensOf returns the original owner of the tokens that n took over, following the chain of replacements. It is empty
// if n has its own tokens.
func tokensOf(nodes []Node, n *Node) NodeID {
	id := n.Replaces
	for range nodes { // bounded, in case the records form a cycle
		i, ok := slices.BinarySearchFunc(nodes, id,
			func(n Node, id NodeID) int { return strings.Compare(string(n.ID), string(id)) })
		if id == "" || !ok || nodes[i].Replaces == "" {
			break
		}
		id = nodes[i].Replaces
	}
	return id
}

// id hashes the two placements. Queuing further changes does not alter it.
func (c *change) id(vnodes, replicas int) uint64 {
	before, after := versionOf(placed(c.before), vnodes, replicas), versionOf(placed(c.after), vnodes, replicas)
	return max(1, xxh3.Hash(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, before), after)))
}

// placed reduces the nodes to the fields that determine their position on the ring.
func placed(nodes []Node) []Node {
	out := make([]Node, len(nodes))
	for i, n := range nodes {
		out[i] = Node{ID: n.ID, Weight: n.Weight, Zone: n.Zone, Replaces: n.Replaces}
	}
	return out
}
