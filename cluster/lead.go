package cluster

import (
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/route"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

func (n *Node) newLead() *route.Handover {
	understands := func(id ring.NodeID) bool { return n.peers.SpeaksV20(string(id)) }
	return route.NewHandover(route.HandoverOptions{
		Self: n.peers.Self, Understands: understands, Writes: n.coordinator.Underway.Over, Steps: n.steps.Underway.Over,
		Others: func() (others []ring.NodeID) {
			for _, node := range n.peers.Ring().Nodes() {
				if node.ID != n.peers.Self && !node.Gone() && (understands(node.ID) || !n.peers.Reaches(node.ID)) {
					others = append(others, node.ID)
				}
			}
			return others
		},
		Tell: func(id ring.NodeID, message []byte) {
			n.peers.Call(string(id), peers.KindLead, message, 0, func(transport.Reply) {})
		},
		Leads: func(id ring.NodeID, leads bool) {
			n.peers.SetLeading(id, leads)
			n.peers.Moved()
			n.waiting.Kick()
		},
		TakeOver: func() (over func()) { return n.coordinator.TakeOver(mostTakeover * n.peers.Settings().HedgeDelay) },
	})
}

// mostTakeover is how many hedge delays a node waits at most until what others have coordinated is over. Commands that wait for longer move on to the next
// coordinator.
const mostTakeover = 3

// leads reports whether this node coordinates a slot, as far as it knows.
func (n *Node) leads(slot object.Slot) bool { return n.writtenAt(slot) == n.peers.Self }

// settling reports whether a restart, of this node or a peer, is not over: the node does not coordinate its slots yet,
// or this one is rolling back writes of its last run. Stopping another node now could stall clients.
func (n *Node) settling() bool {
	self := n.peers.Self
	for _, node := range n.peers.Ring().Nodes() {
		if node.ID != self && n.peers.Reaches(node.ID) && !(n.peers.Leading(node.ID) && n.peers.Leading(self)) {
			return true
		}
	}
	return n.coordinator.RollingBack()
}
