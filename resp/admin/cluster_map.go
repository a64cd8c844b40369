package admin

import (
	"fmt"
	"slices"
	"sort"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// rangeOf is a range of slots with the node it is listed under.
type rangeOf struct {
	cluster.SlotRange
	node *cluster.NodeStatus
}

// slotMap returns the status that a client is to route by.
func slotMap(r *command.Request) cluster.Status {
	h, s := r.Handler, r.Handler.Cluster.Status()
	if reachesEnough(h, &s, r.Quorum) {
		return completeMap(h, s)
	}
	var nodes []string
	if d := h.Diversion(); d != nil {
		nodes = d.Nodes
	}
	return divertedMap(h, s, nodes)
}

// reachesEnough reports whether this node can serve a client's reads or its writes.
func reachesEnough(h *command.Handler, s *cluster.Status, choice ring.Quorum) bool {
	q, reached := choice.Or(h.Settings().Quorum()), 1
	for i := range s.Nodes {
		reached += flag(i != s.Self && s.Nodes[i].Alive && s.Nodes[i].Replicated > 0)
	}
	return int(min(q.R, q.W)) <= reached && !hasLeft(s)
}

// divertedMap is completeMap, unless this node is cut off from the quorum. It then coordinates all slots in its own
// view, and would draw all traffic. So it lists them under some nodes, or else under the members that it cannot reach.
func divertedMap(h *command.Handler, s cluster.Status, nodes []string) cluster.Status {
	var others []*cluster.NodeStatus
	s.Nodes = slices.Clone(s.Nodes)
	for i := range s.Nodes {
		if n := &s.Nodes[i]; slices.Contains(nodes, n.ID) || (nodes == nil && !n.Alive && n.State == "member") {
			others = append(others, n)
		}
	}
	if s.Serves || len(others) == 0 {
		return completeMap(h, s)
	}
	for i := range s.Nodes {
		s.Nodes[i].Slots = nil
	}
	for i, n := range others {
		first, end := i*object.Slots/len(others), (i+1)*object.Slots/len(others)
		n.Slots = []cluster.SlotRange{{First: object.Slot(first), Last: object.Slot(end - 1)}}
		n.Alive = n.Alive || nodes != nil // some clients ignore the slots of a failed node
	}
	return s
}

// completeMap lists each slot without a reachable primary under its first one, as Redis leaves a failed master its
// slots. Some clients refuse a map with holes, and others forget the nodes that it omits.
func completeMap(h *command.Handler, s cluster.Status) cluster.Status {
	var listed object.SlotSet
	for _, slots := range slotRanges(&s) {
		listed.AddRun(slots.First, slots.Last+1)
	}
	unlisted := map[string][]cluster.SlotRange{}
	for slot := range object.Slot(object.Slots) {
		if listed.Has(slot) {
			continue
		}
		primaries, _ := h.Cluster.Preference(slot)
		if len(primaries) == 0 {
			return s // there is no ring yet
		}
		if runs := unlisted[primaries[0]]; len(runs) > 0 && runs[len(runs)-1].Last == slot-1 {
			runs[len(runs)-1].Last = slot
		} else {
			unlisted[primaries[0]] = append(runs, cluster.SlotRange{First: slot, Last: slot})
		}
	}
	for i := range s.Nodes {
		s.Nodes[i].Slots = append(slices.Clip(s.Nodes[i].Slots), unlisted[s.Nodes[i].ID]...)
	}
	return s
}

// slotRanges returns the ranges of all nodes, sorted by slot.
func slotRanges(s *cluster.Status) []rangeOf {
	var out []rangeOf
	for i := range s.Nodes {
		for _, slots := range s.Nodes[i].Slots {
			out = append(out, rangeOf{slots, &s.Nodes[i]})
		}
	}
	slices.SortFunc(out, func(a, b rangeOf) int { return int(a.First) - int(b.First) })
	return out
}

// redirections is where a diverted node sends cluster clients.
type redirections struct {
	ranges []rangeOf
	// cutOff is this node, unless it has left. It redirects only the slots of which it is the first primary, because
	// the others may be cut off too, and would send the client back.
	cutOff string
}

// moved returns the redirection of a command on keys, or "". Most clients refresh their map for no other error.
func (to *redirections) moved(h *command.Handler, s *frontend.Session, spec *command.Spec, args [][]byte) string {
	first, _, _ := spec.Keys(args)
	if first == 0 || (spec.Flags&(command.WriteFlag|command.ReadOnly) == 0 && !spec.IsScript) {
		return ""
	}
	slot := object.SlotOf(args[first])
	primaries, _ := h.Cluster.Preference(slot)
	i := sort.Search(len(to.ranges), func(i int) bool { return to.ranges[i].Last >= slot })
	if i == len(to.ranges) || (to.cutOff != "" && slices.Index(primaries, to.cutOff) != 0) {
		return ""
	}
	e := endpointOf(h, to.ranges[i].node, s)
	return fmt.Sprintf("MOVED %d %s:%d", slot, e.preferred(h.Settings().EndpointType), e.port)
}
