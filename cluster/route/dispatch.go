package route

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// dispatch is a batch whose commands go to several coordinators.
//
// If a coordinator is slow, the commands that are safe to send twice are hedged to the next node of the preference
// list, and the first outcome wins. Other commands fail over only if the coordinator provably never received them.
//
// A client's commands on one slot must run in order, so they are hedged all or none. If the SET and GET of the pipeline
// SET, INCR, GET went to another node without the INCR, the GET would return the wrong value.
//
// Reads may run any number of times. Writes carry a request id so that they take effect once (package dedup). A write
// fails over only from a coordinator that is unresponsive or lost. A write that was sent to two nodes completes when
// both have finished with it, or one is unresponsive.
type dispatch struct {
	router     *Router
	done       func()
	state      atomic.Uint32
	refs       atomic.Int32 // start, and the attempts in progress
	irregular  atomic.Bool  // the timer has fired, or a command was routed again
	timer      *time.Timer
	maxSilence time.Duration // from Router.MaxSilence
	phase      uint32        // from coordinator.InFlight

	mu               sync.Mutex // guards the fields below, and the commands of unsettled items
	items            []routed
	all              []*routed     // pointers to items
	attempts         []*attempt    // in the order of their creation
	open             int           // items without an outcome
	needsCoordinator bool          // see isReplaceable
	extended         bool          // the delay was extended once for large commands
	sendingFor       time.Duration // how long sending them took
	delay            time.Duration
	timed            bool // the timer is used
	begun            time.Time
	firstBegun       time.Time // of the first dispatch, if this one is a retry
}

const (
	dispatchStarting uint32 = iota
	dispatchWaiting
	dispatchFinished
)

// routed is the routing state of one command.
type routed struct {
	command         *coordinator.Command
	settled         bool
	reqID           dedup.RequestID // of the latest attempt
	local           bool            // this node runs the original command, not a copy
	inDoubt         bool            // a node that gave no reply may have run it
	full            bool            // a node refused it because its disk is full
	late            bool            // a node missed the start deadline, or rolled the command back
	overtaken       bool            // a later write of its keys has its reply, so it is not sent again
	stranded        bool            // it has failed because no node was left, and could be sent again
	hasLaterAttempt bool            // the reply came from an attempt other than the latest
	closing         bool            // the stores were asked to reject the later attempts
	replied         bool            // the command has its reply; another attempt may still be running
	sentAfter       time.Duration   // from dispatch.begun to the latest attempt
	tried           []ring.NodeID   // nodes that received it or were unreachable
	first           [1]ring.NodeID  // initial backing array of tried
	pending         uint64          // bitmap over tried: the nodes that have not responded
}

// begun reports whether some node may have run the command, or still may.
func (e *routed) begun() bool { return e.inDoubt || e.late || e.pending != 0 }

// answered records the end of an attempt.
func (e *routed) answered(by ring.NodeID) { e.pending &^= 1 << slices.Index(e.tried, by) }

// attempt is a set of commands sent to one node.
type attempt struct {
	g        *dispatch
	peer     ring.NodeID
	items    []*routed
	commands []*coordinator.Command // what runs: the items' own commands, or copies
	mode     coordinator.Mode       // added to the commands' modes: Fallback if the peer may not be a primary
	within   time.Duration          // the peer must start within this time; 0 for no limit
	reqIDs   []dedup.RequestID      // of the commands that were sent
	request  coordinator.RunRequest
	onReply  func(transport.Reply) // a.answered, bound once
	onRun    func()                // a.ran, bound once
}

func (g *dispatch) start(table *ring.Table) bool {
	g.mu.Lock()
	g.open, g.begun = len(g.all), time.Now()
	attempts := g.route(table, g.all)
	hedged := false
	for _, a := range attempts {
		hedged = hedged || a.peer != g.router.peers.Self
		for i := 0; a.mode != 0 && i < len(a.commands); i++ {
			a.commands[i].Mode |= a.mode
		}
		for _, e := range a.items {
			e.local, e.command.RequestID = a.peer == g.router.peers.Self, e.reqID
		}
	}
	g.delay = g.hedgeDelay(attempts)
	if hedged && g.delay > 0 {
		g.timed = true
		g.needsCoordinator = slices.ContainsFunc(attempts, func(a *attempt) bool { return !g.isReplaceable(table, a) })
		for _, a := range attempts {
			g.assignIDs(table, a)
			a.within = g.beginWithin(a.commands)
		}
		if g.timer == nil {
			g.timer = time.AfterFunc(g.delay, g.hedge)
		} else {
			g.timer.Reset(g.delay)
		}
	}
	finished := g.open == 0
	g.mu.Unlock()
	g.send(attempts)
	if finished {
		g.finish()
	}
	return !g.state.CompareAndSwap(dispatchStarting, dispatchWaiting)
}

// hedgeDelay returns how long to wait for the first responses.
func (g *dispatch) hedgeDelay(attempts []*attempt) (delay time.Duration) {
	settings := g.router.peers.Settings()
	for _, a := range attempts {
		if a.peer != g.router.peers.Self {
			delay = max(delay, settings.HedgeAfter(g.router.peers.Late(string(a.peer))))
		}
	}
	return delay
}

// writeFailoverDelay returns how long a write waits for its coordinator: a multiple of the peer's usual worst latency
// or of the configured hedge delay, whichever is longer. A process on a busy machine can stall for one or two hedge
// delays by itself. mu must be held.
func (g *dispatch) writeFailoverDelay() time.Duration {
	settings := g.router.peers.Settings()
	delay := peers.WriteHedgeFactor * max(g.delay, settings.HedgeDelay)
	if g.needsCoordinator {
		return max(delay, settings.Timeout)
	}
	return delay
}

// isReplaceable reports whether a retry of an attempt's first write could do without its coordinator. Otherwise it
// would wait for that node too, and could only supersede the first attempt.
func (g *dispatch) isReplaceable(table *ring.Table, a *attempt) bool {
	view, first := g.router.peers, slices.IndexFunc(a.commands, writes)
	if first < 0 || a.peer == view.Self {
		return true
	}
	c := a.commands[first]
	primaries := table.Primaries(c.Slot)
	quorum := c.Quorum.Or(view.Settings().Quorum).Within(len(primaries))
	if quorum.Strict < ring.Strict && len(table.Fallbacks(c.Slot)) > 0 { // the retry prepares at all other nodes
		return !view.AnySlow() && !g.router.coordinator.MissesVoter()
	}
	others := 0
	for _, id := range primaries {
		if id != a.peer && view.IsHealthy(id) {
			others++
		}
	}
	return others >= int(quorum.W)
}

// beginWithin returns the time within which a coordinator must start writes that may fail over. It returns 0, for no
// limit, if there are no such writes or the commands are large and slow to arrive. mu must be held.
func (g *dispatch) beginWithin(commands []*coordinator.Command) time.Duration {
	if !slices.ContainsFunc(commands, mayRunTwice) || arrival(commands) > 0 {
		return 0
	}
	return g.writeFailoverDelay() * 3 / 4
}

func mayRunTwice(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 && movable(c) }

// movable reports whether a command may be sent to a second node while the first may still run it: it only reads, is
// idempotent, or has a request id, and is not AtMostOnce.
func movable(c *coordinator.Command) bool {
	return c.Mode&coordinator.AtMostOnce == 0 &&
		(!writes(c) || c.Mode&coordinator.Idempotent != 0 || c.RequestID.IsSet())
}

// assignIDs gives request ids to the writes of a first attempt, if the peer supports them. Under a sloppy quorum with
// fallbacks all nodes must support them, because fallbacks vote too (package dedup). Commands sent to a fallback get no
// ids: it runs them on its hints.
func (g *dispatch) assignIDs(table *ring.Table, a *attempt) {
	if a.peer == g.router.peers.Self || a.mode != 0 || !g.router.peers.SpeaksV20(string(a.peer)) {
		return
	}
	usual := g.router.peers.Settings().Quorum
	for i, c := range a.commands {
		counted := c.Quorum.Or(usual).Strict < ring.Strict && len(table.Fallbacks(c.Slot)) > 0
		if writes(c) && !c.RequestID.IsSet() && (!counted || g.router.peers.AllSpeakV20()) {
			c.RequestID = g.router.coordinator.NewRequestID()
			a.items[i].reqID = c.RequestID
		}
	}
	if first := slices.IndexFunc(a.commands, onlyReads); first >= 0 && slices.ContainsFunc(a.commands[first:], writes) {
		g.assignIDsToReads(a.items[first:])
	}
}

// assignIDsToReads gives request ids to the reads that precede a write of their slot, which replicates their replies.
func (g *dispatch) assignIDsToReads(items []*routed) {
	var written object.SlotSet
	for _, e := range slices.Backward(items) {
		if c := e.command; e.reqID.IsSet() && g.shared(c) {
			written.Add(c.Slot)
		} else if onlyReads(c) && written.Has(c.Slot) && !e.reqID.IsSet() {
			c.RequestID = g.router.coordinator.NewRequestID()
			e.reqID = c.RequestID
		}
	}
}

func onlyReads(c *coordinator.Command) bool { return !writes(c) }

// suspect reports the nodes that have not responded after waited to the failure detector. mu must be held.
func (g *dispatch) suspect(waited time.Duration) {
	var last ring.NodeID
	for i := range g.items {
		e := &g.items[i]
		if e.settled || e.pending == 0 {
			continue
		}
		if peer := e.tried[len(e.tried)-1]; peer != g.router.peers.Self && peer != last {
			g.router.peers.Suspect(string(peer), waited)
			last = peer
		}
	}
}

// route groups commands by the next coordinator to try. Commands with none left and no pending attempt fail.
func (g *dispatch) route(table *ring.Table, items []*routed) []*attempt {
	var attempts []*attempt
	earlier := len(g.attempts)
	for _, e := range items {
		peer, fallback := g.router.CoordinatorOf(table, e.command, e.tried, g.maxSilence)
		if peer == "" || e.overtaken || (fallback && (g.readsLate(table, e) || (e.begun() && e.reqID.IsSet()))) {
			if e.pending == 0 {
				g.strand(e)
			}
			continue
		}
		switch {
		case fallback:
			e.reqID, e.command.RequestID = dedup.RequestID{}, dedup.RequestID{}
		case e.begun():
			e.reqID = e.reqID.Next()
		}
		e.pending |= 1 << len(e.tried)
		if e.tried == nil {
			e.tried = e.first[:0]
		}
		e.tried = append(e.tried, peer)
		i := slices.IndexFunc(attempts, func(a *attempt) bool { return a.peer == peer })
		if i < 0 {
			i = len(attempts)
			g.addAttempt(peer)
			attempts = g.attempts[earlier:]
		}
		if fallback {
			attempts[i].mode = coordinator.Fallback
		}
		attempts[i].items = append(attempts[i].items, e)
		attempts[i].commands = append(attempts[i].commands, e.command)
	}
	return attempts
}

// routeAgain is route for commands that were sent before. mu must be held.
func (g *dispatch) routeAgain(items []*routed) []*attempt {
	if len(items) == 0 {
		return nil
	}
	later, usual := coordinator.Overwritten{}, g.router.peers.Settings().Quorum
	for _, e := range slices.Backward(g.all) {
		if e.replied {
			later.Add(e.command, usual)
		} else if !e.settled && !e.local && len(later) > 0 {
			e.overtaken = later.Affects(e.command)
		}
	}
	attempts, waited := g.route(g.router.peers.Ring(), items), time.Since(g.begun)
	for _, a := range attempts {
		a.copyCommands()
		a.within = g.beginWithin(a.commands)
		for _, e := range a.items {
			e.sentAfter = waited
		}
	}
	return attempts
}

// readsLate reports whether a command is a read for which a primary is merely slow, or may be about to reconnect. It
// must not go to a fallback, which has only hints and with R=1 would report the key as missing. mu must be held.
func (g *dispatch) readsLate(table *ring.Table, e *routed) bool {
	view, slot := g.router.peers, e.command.Slot
	justLost := func(id ring.NodeID) bool { return view.JustLost(string(id)) }
	slow := (e.pending != 0 || e.inDoubt) && view.PrimaryOf(table, slot, nil) != ""
	return onlyReads(e.command) && (slow || slices.ContainsFunc(table.Primaries(slot), justLost))
}

// settle completes a command with an error, or with nil if it has its reply.
func (g *dispatch) settle(e *routed, err error) {
	if err != nil {
		e.command.Err = err
	}
	e.settled = true
	g.open--
}
