package cluster

import (
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// Announced holds the addresses that a node advertises to clients.
type Announced = membership.Announced

// Announce changes this node's advertised addresses and gossips them.
func (n *Node) Announce(a Announced) error {
	if own, _ := n.peers.Record(n.peers.Self); own.Announced == a {
		return nil
	}
	return n.peers.Members.Set(n.peers.Self, func(r membership.Record) membership.Record {
		r.Announced = a
		return r
	})
}

// Presence is what cluster and Sentinel clients need to know about a node in addition to its NodeStatus.
type Presence struct {
	// Started is the start time of its process in Unix milliseconds, or 0 if unknown.
	Started int64
	// Restarted means that a later process has connected, whose record gossip has yet to bring.
	Restarted bool
	Announced Announced
}

// Presence returns the Presence of a node, which is zero if the node is unknown.
func (n *Node) Presence(id string) Presence {
	r, _ := n.peers.Record(ring.NodeID(id))
	return Presence{r.Started, r.Process != 0 && r.Process != n.peers.Process(id), r.Announced}
}

// IsGone reports whether a node has been removed, or is being removed as permanently lost.
func (n *Node) IsGone(id string) bool {
	r, _ := n.peers.Record(ring.NodeID(id))
	return r.State == ring.Removed || r.Gone()
}

// Updates returns a channel that is closed when the nodes, states or addresses in Status or Presence may have changed.
func (n *Node) Updates() <-chan struct{} { return n.peers.Updates() }
