package route

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// detours counts the commands that were routed past a coordinator which is up but slow. Several slots share a counter.
type detours [1024]atomic.Uint32

func (d *detours) of(slot object.Slot) *atomic.Uint32 { return &d[int(slot)%len(d)] }

// Detours changes whenever a command on a slot goes to another node than peers.PrimaryOf names.
func (r *Router) Detours(slot object.Slot) uint32 { return r.detours.of(slot).Load() }

// noteRoute counts a command that goes to a node, if that is a detour.
func (r *Router) noteRoute(table *ring.Table, slot object.Slot, to ring.NodeID) {
	if to != r.peers.PrimaryOf(table, slot, nil) {
		r.detours.of(slot).Add(1)
	}
}
