package route

import (
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/coordinator"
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

// Routed counts commands that package serial sends to a node.
func (r *Router) Routed(commands []*coordinator.Command, to ring.NodeID, retry bool) {
	if to != r.peers.Self {
		r.Forwarded.Add(uint64(len(commands)))
	}
	if retry {
		r.Failovers.Add(uint64(len(commands)))
	}
	if table := r.peers.Ring(); slices.Index(table.Primaries(commands[0].Slot), to) != 0 {
		for _, c := range commands {
			r.noteRoute(table, c.Slot, to)
		}
	}
}
