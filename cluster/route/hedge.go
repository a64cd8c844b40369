package route

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// hedge brings commands that still wait, and may run twice, to the next node of their lists. A command that runs here is not
// among them: it works on the client's own buffers, which are reused as soon as it is settled.
func (g *gathering) hedge() {
	g.mu.Lock()
	waited := time.Since(g.begun)
	g.suspect(waited / 2) // the last was sent a little later
	if g.releaseAll() {
		g.mu.Unlock()
		g.finish()
		return
	}
	late, later := g.late(waited)
	if wait := arrivalOf(late); !g.patient && wait > g.delay {
		g.patient = true
		g.timer.Reset(wait)
		g.mu.Unlock()
		return
	}
	if wait := g.flows(late, waited); wait > 0 {
		g.timer.Reset(wait)
		g.mu.Unlock()
		return
	}
	attempts := g.route(g.router.peers.Ring(), late)
	for _, a := range attempts {
		a.copyCommands()
		a.within = g.beginWithin(a.commands)
		g.router.Failovers.Add(uint64(len(a.commands)))
	}
	switch {
	case len(attempts) > 0:
		g.timer.Reset(g.delay)
	case later:
		g.timer.Reset(max(g.delay, g.writesAfter()/writeLooks))
	}
	g.mu.Unlock()
	g.send(attempts)
}

// writeLooks is how often a coordinator is asked for a sign of life before a write moves on from it.
const writeLooks = 4

// awaited reports whether a node that is not silent may still run the errand. mu is held.
func (g *gathering) awaited(e *errand) bool {
	for i, id := range e.tried {
		if e.away&(1<<i) == 0 {
			continue
		}
		if id == g.router.peers.Self {
			return true
		}
		if up, silence := g.router.peers.Reach(string(id)); up && silence == 0 {
			return true
		}
	}
	return false
}

// release settles an errand that has its reply, unless it is a write that another node may still run: what that does could else undo what
// the client writes next. mu is held.
func (g *gathering) release(e *errand) {
	switch {
	case e.settled || !e.replied:
	case g.timer != nil && mayRunTwice(e.command) && g.awaited(e):
		g.timer.Reset(g.delay)
	case e.outrun && !mutant.LeavesAttempts:
		g.close(e)
	default:
		g.settle(e, nil)
	}
}

// shared reports whether a write was acknowledged by more stores than that of its coordinator. Another may have yet to reach the others, which
// must take it.
func (g *gathering) shared(c *coordinator.Command) bool {
	return c.Quorum.Or(g.router.peers.Settings().Quorum).W > 1
}

// close has no later attempt at an errand take effect, and then releases it. An attempt that changed nothing has left no mark at other stores, so these
// could not tell the holder of the later one. mu is held.
func (g *gathering) close(e *errand) {
	if e.closing {
		return
	}
	e.closing = true
	g.router.coordinator.Abandon(e.copyCommand(), func() {
		g.mu.Lock()
		e.outrun = false
		over := g.releaseAll()
		g.mu.Unlock()
		if over {
			g.finish()
		}
	})
}

// releaseAll releases what waits only for nodes that have become silent. It reports whether nothing is left to do. mu is held.
func (g *gathering) releaseAll() bool {
	before := g.open
	for i := range g.errands {
		g.release(&g.errands[i])
	}
	return before > 0 && g.open == 0
}

// flows is how long to wait before large commands are looked at again, 0 when they are late: their coordinator has as long to send on
// what it has got as that took. It is called with mu held.
func (g *gathering) flows(late []*errand, waited time.Duration) time.Duration {
	wait := arrivalOf(late)
	if wait == 0 {
		return 0
	}
	if slices.ContainsFunc(late, func(e *errand) bool { return g.router.peers.Sending(string(e.tried[len(e.tried)-1])) }) {
		g.flowed = waited
		return max(g.delay, g.router.peers.Settings().HedgeDelay)
	}
	return max(0, 3*max(g.flowed, wait)-waited)
}

// late are the errands that are to be sent to the next node after a while without an answer, in their order; later says that
// there will be more. It is called with mu held.
func (g *gathering) late(waited time.Duration) (late []*errand, later bool) {
	bound, writing := map[object.Slot]bool{}, map[object.Slot]bool{}
	for i := range g.errands {
		if e := &g.errands[i]; !e.settled && !e.replied {
			slot := e.command.Slot
			bound[slot] = bound[slot] || e.here || !movable(e.command)
			writing[slot] = writing[slot] || e.command.Mode&coordinator.Write != 0
		}
	}
	for i := range g.errands {
		e := &g.errands[i]
		switch {
		case e.settled || e.replied || e.away == 0:
		case bound[e.command.Slot]:
			later = later || waited < g.writesAfter() // to suspect the node once more
		case writing[e.command.Slot] && (waited < g.writesAfter() || g.awaited(e)):
			g.router.peers.Probe(string(e.tried[len(e.tried)-1]), coordinator.KindProbe)
			later = true
		default:
			late = append(late, e)
		}
	}
	return late, later
}

const (
	// leastArgument is what an argument of a command of very many counts as, in bytes, if they are shorter: to make an element of it takes as
	// long as to carry so many.
	leastArgument = 64
	// fewArguments are those of commands that take no longer than others, however many are sent together.
	fewArguments = 1000
)

// arrival is how long commands may be on their way. Sending large ones again while they still are would make it longer.
func arrival(commands []*coordinator.Command) time.Duration {
	bytes := 0
	for _, c := range commands {
		size := 0
		for _, arg := range c.Args {
			size += len(arg)
		}
		bytes += max(size, leastArgument*(len(c.Args)-fewArguments))
	}
	return transport.Arrival(bytes)
}

// arrivalOf is arrival of the commands of errands. The lock is held: they are the client's, and gone when they are settled.
func arrivalOf(errands []*errand) time.Duration {
	commands := make([]*coordinator.Command, len(errands))
	for i, e := range errands {
		commands[i] = e.command
	}
	return arrival(commands)
}
