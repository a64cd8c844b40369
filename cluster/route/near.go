package route

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
)

// farBatches is how many batches go to their coordinators after near reads were not confirmed. Those have cost a round trip for nothing, and
// keys that are being written are often read again.
const farBatches = 16

// chooseNear reports whether this node runs all commands of a batch that only reads, some as near reads (package coordinator). It marks those.
func (r *Router) chooseNear(table *ring.Table, batch []*coordinator.Command) bool {
	if r.far.Load() > 0 {
		r.far.Add(-1)
		return false
	}
	for i, c := range batch {
		id, _ := r.CoordinatorOf(table, c, nil, 0)
		if c.Near = id != r.peers.Self; c.Mode&coordinator.AtOnce != 0 || c.Near && !r.mayBeNear(table, c, id) {
			for _, marked := range batch[:i+1] {
				marked.Near = false
			}
			return false
		}
	}
	return true
}

// mayBeNear reports whether this node and the coordinator of a read are its quorum, and all is well with both.
func (r *Router) mayBeNear(table *ring.Table, c *coordinator.Command, id ring.NodeID) bool {
	settings, primaries := r.peers.Settings(), table.Primaries(c.Slot)
	return c.MayBeNear && c.Mode&coordinator.Untouched == 0 && c.Quorum.Or(settings.Quorum).R == 2 && settings.HedgeDelay > 0 &&
		slices.Contains(primaries, r.peers.Self) && id == primaries[0] && !r.coordinator.Lacks() && r.peers.SpeaksV20(string(id))
}

// executeNear is Execute for such a batch.
func (r *Router) executeNear(batch []*coordinator.Command, done func()) bool {
	return r.coordinator.Execute(batch, func() {
		if r.finishNear(batch, done) && done != nil {
			done()
		}
	}) && r.finishNear(batch, done)
}

// finishNear sends the near reads that have no reply to their coordinators. It reports whether all is done.
func (r *Router) finishNear(batch []*coordinator.Command, done func()) bool {
	var far []*coordinator.Command
	for _, c := range batch {
		if c.Near && c.Err != nil {
			c.Err, far = nil, append(far, c)
		}
		c.Near = false
	}
	if len(far) == 0 {
		return true
	}
	r.far.Store(farBatches)
	return r.gather(r.peers.Ring(), far, 0, done)
}
