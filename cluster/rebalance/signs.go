package rebalance

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// signs tell which nodes can be reached.
type signs struct {
	// answers reports whether anything speaks for a node: a connection, or gossip. Both go on for seconds after a node is lost. Nobody is
	// taken to be gone for good before they have ended.
	answers func(ring.NodeID) bool
	// answered reports whether a node has replied to what it was just asked.
	answered func(ring.NodeID) bool
}

// signsFor tells which nodes can be reached, for callers that may not ask the Membership. Where changes are only possible with most nodes it asks
// all of them, which takes up to the timeout of a request.
func (p *Planner) signsFor(changes []Change) signs {
	records := p.peers.Members.Records()
	answered := map[ring.NodeID]bool{p.peers.Self: true}
	if slices.ContainsFunc(changes, func(c Change) bool { return (c.Kind == Remove || c.Kind == Replace) && !c.Force }) {
		asked := map[ring.NodeID]<-chan transport.Reply{}
		for _, r := range records {
			if r.ID != p.peers.Self && r.State != ring.Removed {
				asked[r.ID] = p.peers.Send(r.ID, peers.KindRingVersion, nil, p.peers.Settings().Timeout)
			}
		}
		for id, reply := range asked {
			_, err := p.peers.Answer(reply)
			answered[id] = err == nil
		}
	}
	up := map[ring.NodeID]bool{}
	for _, r := range records {
		up[r.ID] = r.ID == p.peers.Self || p.peers.Up(string(r.ID)) || p.peers.Members.Alive(r.ID)
	}
	return signs{
		answers:  func(id ring.NodeID) bool { return up[id] },
		answered: func(id ring.NodeID) bool { return answered[id] },
	}
}
