package route

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// reroutes counts the commands that bypassed a coordinator that is up but slow. Several slots share a counter.
type reroutes [1024]atomic.Uint32

func (d *reroutes) of(slot object.Slot) *atomic.Uint32 { return &d[int(slot)%len(d)] }

// Reroutes returns a counter that changes whenever a command on the slot goes to a node other than peers.PrimaryOf.
func (r *Router) Reroutes(slot object.Slot) uint32 { return r.reroutes.of(slot).Load() }

// noteRoute counts a command if its destination is not the usual one.
func (r *Router) noteRoute(table *ring.Table, slot object.Slot, to ring.NodeID) {
	if to != r.peers.PrimaryOf(table, slot, nil) {
		r.reroutes.of(slot).Add(1)
	}
}
