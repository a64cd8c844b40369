package route

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
)

// followerReadBackoff is how many batches skip follower reads after one was not confirmed. That read wasted a round
// trip, and keys that are being written are often read again.
const followerReadBackoff = 16

// chooseFollowerReads reports whether this node can run a whole read-only batch, using follower reads (see package
// coordinator) for slots that it does not coordinate. It flags those commands.
func (r *Router) chooseFollowerReads(table *ring.Table, batch []*coordinator.Command) bool {
	if r.backoff.Load() > 0 {
		r.backoff.Add(-1)
		return false
	}
	for i, c := range batch {
		id, _ := r.CoordinatorOf(table, c, nil, 0)
		c.FollowerRead = id != r.peers.Self
		if c.Mode&coordinator.Atomic != 0 || (c.FollowerRead && !r.canFollowerRead(table, c, id)) {
			for _, flagged := range batch[:i+1] {
				flagged.FollowerRead = false
			}
			return false
		}
	}
	return true
}

// canFollowerRead reports whether this node and the coordinator form the read's quorum, and both are healthy.
func (r *Router) canFollowerRead(table *ring.Table, c *coordinator.Command, id ring.NodeID) bool {
	settings, primaries := r.peers.Settings(), table.Primaries(c.Slot)
	return c.AllowFollowerRead && c.Mode&coordinator.NoTouch == 0 && c.Quorum.Or(settings.Quorum).R == 2 &&
		settings.HedgeDelay > 0 && slices.Contains(primaries, r.peers.Self) && id == primaries[0] &&
		!r.coordinator.Incomplete() && r.peers.SpeaksV20(string(id))
}
