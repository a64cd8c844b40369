package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/route"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

func (n *Node) newHandover() *route.Handover {
	supports := func(id ring.NodeID) bool { return n.peers.SpeaksV20(string(id)) }
	return route.NewHandover(route.HandoverOptions{
		Self: n.peers.Self, Supports: supports, Writes: n.coordinator.InFlight.AfterCurrent,
		Txns: n.txns.InFlight.AfterCurrent,
		Others: func() (others []ring.NodeID) {
			for _, node := range n.peers.Ring().Nodes() {
				if node.ID != n.peers.Self && !node.Gone() && (supports(node.ID) || !n.peers.IsReachable(node.ID)) {
					others = append(others, node.ID)
				}
			}
			return others
		},
		Send: func(id ring.NodeID, message []byte) {
			n.peers.Call(string(id), peers.KindHandover, message, 0, func(transport.Reply) {})
		},
		SetActive: func(id ring.NodeID, active bool) {
			n.peers.SetCoordinating(id, active)
			n.peers.ConnectionsChanged()
			n.waiting.Kick()
		},
		TakeOver: func() (over func()) {
			return n.coordinator.TakeOver(maxTakeoverDelays * n.peers.Settings().HedgeDelay)
		},
	})
}

// maxTakeoverDelays is how many hedge delays a takeover waits at most for earlier writes to drain. Commands that waited
// longer would fail over to the next coordinator.
const maxTakeoverDelays = 3

// coordinates reports whether this node coordinates a slot, as far as it knows.
func (n *Node) coordinates(slot object.Slot) bool { return n.writeCoordinator(slot) == n.peers.Self }

// settling reports whether a restart, of this node or a peer, is not over: the node does not coordinate its slots yet,
// or this one is catching up or rolling back writes. Stopping another node now could stall clients.
func (n *Node) settling() bool {
	self := n.peers.Self
	for _, node := range n.peers.Ring().Nodes() {
		if node.ID != self && n.peers.IsReachable(node.ID) &&
			!(n.peers.IsCoordinating(node.ID) && n.peers.IsCoordinating(self)) {
			return true
		}
	}
	return n.coordinator.RollingBack() || n.coordinator.LagsSinceStart()
}

// coordinatorsInterval is the polling interval of AwaitCoordinators.
const coordinatorsInterval = 2 * time.Millisecond

// AwaitCoordinators waits until every other member is known to coordinate its slots, or ctx ends. A starting node that
// served clients sooner would route around the peers that it has yet to reach, and give their keys a second
// coordinator.
func (n *Node) AwaitCoordinators(ctx context.Context) {
	unknown := func(node ring.Node) bool {
		return node.ID != n.peers.Self && node.State != ring.Joining && !node.Gone() && !n.peers.IsCoordinating(node.ID)
	}
	for ctx.Err() == nil && slices.ContainsFunc(n.peers.Ring().Nodes(), unknown) {
		time.Sleep(coordinatorsInterval)
	}
}
