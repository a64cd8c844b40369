package rebalance

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// liveness reports which nodes are reachable.
type liveness struct {
	// alive reports whether a node has a connection or is alive in gossip. Both persist for seconds after a node is
	// lost, and it is not treated as permanently lost before both have ended.
	alive func(ring.NodeID) bool
	// responded reports whether a node responded to the probe just sent.
	responded func(ring.NodeID) bool
}

// livenessFor takes a snapshot of liveness, for callbacks that must not call the Membership. If the changes require a
// majority it probes all nodes, which can take up to the request timeout.
func (p *Planner) livenessFor(changes []Change) liveness {
	records := p.peers.Members.Records()
	responded := map[ring.NodeID]bool{p.peers.Self: true}
	needsMajority := func(c Change) bool { return (c.Kind == Remove || c.Kind == Replace) && !c.Force }
	if slices.ContainsFunc(changes, needsMajority) {
		pending := map[ring.NodeID]<-chan transport.Reply{}
		for _, r := range records {
			if r.ID != p.peers.Self && r.State != ring.Removed {
				pending[r.ID] = p.peers.Send(r.ID, peers.KindRingVersion, nil, p.peers.Settings().Timeout)
			}
		}
		for id, reply := range pending {
			_, err := p.peers.AwaitReply(reply)
			responded[id] = err == nil
		}
	}
	up := map[ring.NodeID]bool{}
	for _, r := range records {
		up[r.ID] = p.isAlive(r.ID)
	}
	return liveness{
		alive:     func(id ring.NodeID) bool { return up[id] },
		responded: func(id ring.NodeID) bool { return responded[id] },
	}
}

func (p *Planner) isAlive(id ring.NodeID) bool {
	return p.peers.IsReachable(id) || p.peers.Members.Alive(id)
}
