package route

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine/object"
)

// While this node is reconnecting, the commands that have run out of coordinators start over in a new dispatch. A write
// that may have run keeps its request id, so that it still takes effect once.

// strand fails a command for which no node is left to try. mu must be held.
func (g *dispatch) strand(e *routed) {
	g.irregular.Store(true)
	e.stranded = !e.overtaken && (!e.inDoubt || e.reqID.IsSet() || onlyReads(e.command))
	// Another store may have received a write before its coordinator rolled it back.
	mayBeRolledBack := writes(e.command) && (e.late || e.reqID.Attempt > 0)
	switch {
	case e.inDoubt, mayBeRolledBack:
		g.settle(e, coordinator.ErrNoQuorum)
	case e.full:
		g.settle(e, coordinator.ErrNoRoom)
	default:
		g.settle(e, g.router.peers.Down())
	}
}

// retriable returns copies of the items of a finished dispatch that are to start over.
func (g *dispatch) retriable() []routed {
	if !g.irregular.Load() || !g.router.peers.WasReconnecting(g.begun) {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return lastStranded(g.items)
}

// lastStranded returns the stranded commands that no other command of their slot has overtaken.
func lastStranded(items []routed) (stranded []routed) {
	var passed object.SlotSet
	for _, e := range slices.Backward(items) {
		if slot := e.command.Slot; e.stranded && !passed.Has(slot) {
			stranded = append(stranded, e)
		} else {
			passed.Add(slot)
		}
	}
	slices.Reverse(stranded)
	return stranded
}

func (g *dispatch) retry(items []routed) {
	r, began := g.router, cmp.Or(g.firstBegun, g.begun)
	if retry := r.peers.AwaitReconnection(began); !retry {
		g.complete()
		return
	}
	batch := make([]*coordinator.Command, len(items))
	for i, e := range items {
		c := e.command
		c.Err, c.RequestID, c.Mode, batch[i] = nil, e.reqID, c.Mode&^coordinator.Fallback, c
	}
	next := r.newDispatch(batch)
	defer next.unref()
	for i, e := range items {
		next.items[i].inDoubt, next.items[i].late = e.inDoubt, e.late
	}
	next.done, next.firstBegun, next.maxSilence = g.complete, began, g.maxSilence
	next.phase = r.coordinator.InFlight.Begin()
	if finished := next.start(r.peers.Ring()); finished {
		g.complete()
	}
}
