package route

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
)

// A dispatch is reused, with its attempts and its timer, if every command was settled by its first attempt before the
// timer fired. After a hedge or a retry, timers and callbacks may still refer to it, so it is left to the collector.

// keptItems is the size of the largest dispatch that is reused.
const keptItems = 256

// newDispatch returns a dispatch with one reference, for start.
func (r *Router) newDispatch(batch []*coordinator.Command) *dispatch {
	g, _ := r.dispatches.Get().(*dispatch)
	if g == nil {
		g = &dispatch{router: r}
	}
	g.refs.Store(1)
	g.items = slices.Grow(g.items, len(batch))[:len(batch)]
	for i := range g.items {
		g.items[i].command, g.items[i].reqID = batch[i], batch[i].RequestID
		g.all = append(g.all, &g.items[i])
	}
	return g
}

// addAttempt appends an empty attempt to g.attempts. mu must be held.
func (g *dispatch) addAttempt(peer ring.NodeID) {
	n := len(g.attempts)
	g.attempts = slices.Grow(g.attempts, 1)[:n+1]
	if g.attempts[n] == nil {
		a := &attempt{g: g}
		a.onReply, a.onRun = a.answered, a.ran
		g.attempts[n] = a
	}
	g.attempts[n].peer = peer
}

// unref drops the reference of start or of an attempt.
func (g *dispatch) unref() {
	if g.refs.Add(-1) > 0 || g.irregular.Load() || len(g.items) > keptItems {
		return
	}
	for _, a := range g.attempts {
		clear(a.commands)
		a.request.Clear()
		a.items, a.commands, a.reqIDs, a.mode, a.within = a.items[:0], a.commands[:0], a.reqIDs[:0], 0, 0
	}
	clear(g.items)
	*g = dispatch{router: g.router, timer: g.timer, items: g.items[:0], all: g.all[:0], attempts: g.attempts[:0]}
	g.router.dispatches.Put(g)
}
