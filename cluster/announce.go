package cluster

import (
	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
)

// Announced are the addresses that clients are told for a node.
type Announced = membership.Announced

// Announce changes those of this node, and tells the other nodes.
func (n *Node) Announce(a Announced) error {
	if own, _ := n.peers.Record(n.peers.Self); own.Announced == a {
		return nil
	}
	return n.peers.Members.Set(n.peers.Self, func(r membership.Record) membership.Record {
		r.Announced = a
		return r
	})
}

// Presence is what cluster and Sentinel clients need to know of a node beside its NodeStatus.
type Presence struct {
	// Started is when its process began, in Unix milliseconds; 0 when it does not say.
	Started   int64
	Announced Announced
}

// Presence is zero for an unknown node.
func (n *Node) Presence(id string) Presence {
	r, _ := n.peers.Record(ring.NodeID(id))
	return Presence{r.Started, r.Announced}
}

// News is closed when Status or Presence may show other nodes, states or addresses than before.
func (n *Node) News() <-chan struct{} { return n.peers.News() }
