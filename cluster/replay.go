package cluster

import "github.com/kindredkv/kindred/cluster/transport"

// Replays reports whether all nodes that can be reached know the mode Replay, and pause expiry when told to.
func (n *Node) Replays() bool {
	for _, node := range n.peers.Ring().Nodes() {
		other := node.ID != n.peers.Self && n.peers.IsReachable(node.ID)
		if other && !n.peers.Speaks(string(node.ID), transport.VersionClusterAdmin) {
			return false
		}
	}
	return true
}

// HoldExpiryWhile has this node leave expired keys in its store while a condition holds. Clients do not see them.
func (n *Node) HoldExpiryWhile(holds func() bool) { n.sweeper.HoldWhile(holds) }
