package route

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
)

// gathering is a batch whose commands go to several coordinators.
//
// A coordinator that is late is overtaken by the next in the preference list, for those commands that may run twice: the
// first outcome counts. The others move on only when the coordinator provably never received them.
//
// A client sees its commands on a slot run in their order, so those of one slot are overtaken all or none: a SET that is sent
// to another node, and not the INCR between it and the GET behind it, gives the GET a reply of its own.
//
// Reads do no harm however often they run. Writes are marked, so that they take effect once: see package once. A write moves on only from a
// coordinator that is silent or lost; and a write that two nodes were given has its outcome when both are done with it, or one is silent.
type gathering struct {
	router *Router
	done   func()
	state  atomic.Uint32
	timer  *time.Timer
	bear   time.Duration // as Router.Bearable has it
	phase  uint32        // of coordinator.Underway

	mu      sync.Mutex // guards the fields below, and the commands of unsettled errands
	errands []errand
	open    int           // errands without an outcome
	patient bool          // large commands were given time to arrive
	flowed  time.Duration // for how long they did
	delay   time.Duration
	begun   time.Time
}

const (
	gatherStarting uint32 = iota
	gatherWaiting
	gatherFinished
)

// errand is one command on its way to a coordinator.
type errand struct {
	command *coordinator.Command
	settled bool
	mark    dedup.Mark     // of the latest attempt
	here    bool           // this node runs the command itself, not a copy of it
	doubt   bool           // a node may have run it that gave no reply
	full    bool           // a node has refused it for want of room on its disk
	late    bool           // a node has begun too late, or taken back what it did
	outrun  bool           // its reply is that of an attempt that others have followed
	closing bool           // stores are asked to take none of these
	replied bool           // the command has its reply; another attempt may still be running
	tried   []ring.NodeID  // nodes that got it, or could not be reached
	first   [1]ring.NodeID // where tried begins
	away    uint64         // those of tried that have not answered, by place
}

// begun reports whether a node may have run the command, or may yet.
func (e *errand) begun() bool { return e.doubt || e.late || e.away != 0 }

// answered notes the end of an attempt.
func (e *errand) answered(by ring.NodeID) { e.away &^= 1 << slices.Index(e.tried, by) }

// attempt is some errands at one node.
type attempt struct {
	g        *gathering
	peer     ring.NodeID
	errands  []*errand
	commands []*coordinator.Command // what runs, the errands' own commands or copies
	mode     coordinator.Mode       // what is said of the commands besides: StandIn when the peer may be none of their primaries
	within   time.Duration          // how soon the peer is to begin, 0 for at any time
	marks    []dedup.Mark           // of the commands that were sent
}

// fewErrands is how many errands an attempt has room for at first.
const fewErrands = 12

// newAttempt returns an attempt for some of n errands.
func newAttempt(g *gathering, peer ring.NodeID, n int) *attempt {
	n = min(n, fewErrands)
	return &attempt{g: g, peer: peer, errands: make([]*errand, 0, n), commands: make([]*coordinator.Command, 0, n)}
}

func (g *gathering) start(table *ring.Table) bool {
	g.mu.Lock()
	all := make([]*errand, len(g.errands))
	for i := range g.errands {
		all[i] = &g.errands[i]
	}
	g.open = len(all)
	attempts := g.route(table, all)
	hedged := false
	for _, a := range attempts {
		hedged = hedged || a.peer != g.router.peers.Self
		for i := 0; a.mode != 0 && i < len(a.commands); i++ {
			a.commands[i].Mode |= a.mode
		}
		for _, e := range a.errands {
			e.here = a.peer == g.router.peers.Self
		}
	}
	if g.delay = g.patience(attempts); hedged && g.delay > 0 {
		g.begun = time.Now()
		for _, a := range attempts {
			g.mark(table, a)
			a.within = g.beginWithin(a.commands)
		}
		g.timer = time.AfterFunc(g.delay, g.hedge)
	}
	finished := g.open == 0
	g.mu.Unlock()
	g.send(attempts)
	if finished {
		g.finish()
	}
	return !g.state.CompareAndSwap(gatherStarting, gatherWaiting)
}

// patience is how long to wait for the first answers.
func (g *gathering) patience(attempts []*attempt) (delay time.Duration) {
	settings := g.router.peers.Settings()
	for _, a := range attempts {
		if a.peer != g.router.peers.Self {
			delay = max(delay, settings.Patience(g.router.peers.Late(string(a.peer))))
		}
	}
	return delay
}

// writesAfter is how long a write waits for its coordinator: several times what nearly all answers take, and as many hedge delays at least,
// for a process that shares its processors is held up by itself for one or two. mu is held.
func (g *gathering) writesAfter() time.Duration {
	return peers.WritePatience * max(g.delay, g.router.peers.Settings().HedgeDelay)
}

// beginWithin is how soon a coordinator is to begin with commands that may move on from it; 0 for at any time: none may, or they are
// large and take longer to arrive. mu is held.
func (g *gathering) beginWithin(commands []*coordinator.Command) time.Duration {
	if !slices.ContainsFunc(commands, mayRunTwice) || arrival(commands) > 0 {
		return 0
	}
	return g.writesAfter() * 3 / 4
}

func mayRunTwice(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 && movable(c) }

// movable reports whether a command may be given to another node while the first may run it: for it does no harm when it runs twice, or since it is
// marked, and takes effect once.
func movable(c *coordinator.Command) bool {
	return c.Mode&coordinator.Idempotent != 0 || c.Mark.Marked()
}

// mark marks the writes of an attempt, the first at them, when the node understands that. Where fallbacks count all have to, for they vote, too: see
// package once. A node that stands in for the primaries gets no marks: it runs commands on what it keeps for them.
func (g *gathering) mark(table *ring.Table, a *attempt) {
	if a.peer == g.router.peers.Self || a.mode != 0 || !g.router.peers.SpeaksV20(string(a.peer)) {
		return
	}
	usual := g.router.peers.Settings().Quorum
	for i, c := range a.commands {
		counted := c.Quorum.Or(usual).Strict != quorum.Strict && len(table.Fallbacks(c.Slot)) > 0
		if c.Mode&coordinator.Write != 0 && (!counted || g.router.peers.AllSpeakV20()) {
			c.Mark = dedup.Mark{Origin: g.router.origin, Number: g.router.marked.Add(1)}
			a.errands[i].mark = c.Mark
		}
	}
}

// suspect has the nodes looked at that have not answered for so long. mu is held.
func (g *gathering) suspect(waited time.Duration) {
	var last ring.NodeID
	for i := range g.errands {
		e := &g.errands[i]
		if e.settled || e.away == 0 {
			continue
		}
		if peer := e.tried[len(e.tried)-1]; peer != g.router.peers.Self && peer != last {
			g.router.peers.Suspect(string(peer), waited)
			last = peer
		}
	}
}

// route groups errands by the next coordinator to try. Those without one are settled.
func (g *gathering) route(table *ring.Table, errands []*errand) []*attempt {
	var attempts []*attempt
	for _, e := range errands {
		peer, standIn := g.router.CoordinatorOf(table, e.command, e.tried, g.bear)
		if peer == "" || standIn && (g.readsLate(table, e) || e.begun() && e.mark.Marked()) {
			switch {
			case e.away != 0:
			case e.doubt:
				g.settle(e, coordinator.ErrNoQuorum)
			case e.full:
				g.settle(e, coordinator.ErrNoRoom)
			default:
				g.settle(e, g.router.peers.Down())
			}
			continue
		}
		switch {
		case standIn:
			e.mark, e.command.Mark = dedup.Mark{}, dedup.Mark{}
		case e.begun():
			e.mark = e.mark.Next()
		}
		e.away |= 1 << len(e.tried)
		if e.tried == nil {
			e.tried = e.first[:0]
		}
		e.tried = append(e.tried, peer)
		i := slices.IndexFunc(attempts, func(a *attempt) bool { return a.peer == peer })
		if i < 0 {
			i = len(attempts)
			attempts = append(attempts, newAttempt(g, peer, len(errands)))
		}
		if standIn {
			attempts[i].mode = coordinator.StandIn
		}
		attempts[i].errands = append(attempts[i].errands, e)
		attempts[i].commands = append(attempts[i].commands, e.command)
	}
	return attempts
}

// readsLate reports whether an errand only reads, and a primary that can be reached has merely not answered yet, or too late. A fallback has
// hints alone: with R=1 it would answer that there is nothing. mu is held.
func (g *gathering) readsLate(table *ring.Table, e *errand) bool {
	return e.command.Mode&coordinator.Write == 0 && (e.away != 0 || e.doubt) && g.router.peers.PrimaryOf(table, e.command.Slot, nil) != ""
}

// settle gives an errand its outcome when that is an error, or nil when the command has its reply.
func (g *gathering) settle(e *errand, err error) {
	if err != nil {
		e.command.Err = err
	}
	e.settled = true
	g.open--
}
