package serial

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
)

// leader serves a Service's requests for one replica group. It has no goroutine: events are posted to it, and whoever
// posts the first runs all. Only steps that may block get a worker.
type leader struct {
	s *Service
	*group
	*leadership
	other *leader // that of the other Service
	// rival is the counter of a promise for which an acceptor has refused its vote, even after its round; or 0.
	rival   atomic.Uint64
	full    atomic.Uint64 // a bit for each replica whose latest vote has reported a full disk
	polling atomic.Bool   // see pollSpace

	// Only events use the remaining fields, and those of the term.
	term    *term  // nil unless this node leads
	counter uint64 // of the latest ballot that this node has tried
	// forgotten caches sums of engine.Forgotten.
	forgotten struct {
		inAll   uint64
		inGroup uint32
	}
}

// leadership is what the two leaders of a group share.
type leadership struct {
	events mailbox[func()]

	// Only events use the remaining fields.
	takeover *term      // that which is being prepared, or nil
	early    []*pending // those that wait for the takeover
	abstains time.Time  // until when this node leaves the group to others
	stopped  bool       // the store must not be used
}

// pending is a request at a leader.
type pending struct {
	*request
	to       *leader // of its Service
	local    bool    // the commands are the client's own, so the response needs no payload
	arrived  time.Time
	deadline time.Time // it is not started afterwards
	respond  func(response)
	call     *transport.Request // nil if the request is local

	entered   bool   // the request has entered the coordinator's gate
	stalled   bool   // see term.stalls
	refreshed bool   // it has had its round of reads
	unchecked bool   // it relies on request.read, which is yet to be compared
	counted   bool   // it is counted in Options.InFlight
	phase     uint32 // of that count
	alone     bool   // its commands run on a worker
	run       *commandRun
	lock      *lock // held for that run

	outcome  status            // once its round is won
	recalled bool              // an earlier attempt has made its changes
	wrote    []engine.Proposal // includes its changes
}

// submit queues a request at its group's leader, or relays it to the incumbent. It does not block.
func (s *Service) submit(p *pending, deadline time.Time) {
	g := s.view.Load().groupOfAll(p.slots)
	if g == nil || (p.id != requestID{} && g.view.nodes[p.id.store] == "") ||
		(p.call != nil && p.call.RingVersion != g.view.id) { // the view has changed since the request arrived
		p.respond(response{status: statusNotDone})
		return
	}
	if to := s.incumbent(g, s.Self); to != "" && !p.relayed {
		s.resume(func() { s.relay(to, g, p) })
		return
	}
	p.alone = p.op == opRun && (p.size() > largeEntry || p.commands[0].Mode&coordinator.Replay != 0)
	p.quorum.W = min(p.quorum.W, uint8(len(g.Primaries))) // the ring may have shrunk since the first attempt
	p.to, p.arrived = g.leader, time.Now()
	p.deadline = deadline.Add(-s.timeout() / 4) // so that its origin still listens to a refusal
	g.leader.post(func() { g.leader.arrive(p) })
}

// relay passes a request to the incumbent. If that is cut off and this node is not, a later attempt will take over.
func (s *Service) relay(to ring.NodeID, g *group, p *pending) {
	q := *p.request
	q.relayed = true
	s.attempt(to, &q, func(r response) {
		if r.status == statusDown && !s.cutOff(g) {
			r.status = statusNoMajority
		}
		p.respond(r)
	})
}

// post runs an event after the earlier ones. If one is running, even further up this stack, its caller does that.
func (l *leader) post(event func()) {
	if first := l.events.add(event); !first {
		return
	}
	if l.enter() {
		defer l.s.leave()
	}
	if rest := l.events.consume(runEvents); len(rest) > 0 {
		go func() {
			if l.enter() {
				defer l.s.leave()
			}
			l.events.consumeAll(rest, runEvents)
		}()
	}
}

// enter is Service.enter for the consumer of the events.
func (l *leader) enter() bool {
	l.stopped = !l.s.enter()
	return !l.stopped
}

func runEvents(all []func()) {
	for _, event := range all {
		event()
	}
}

func (l *leader) arrive(p *pending) {
	if t := l.term; t != nil && t.batch == nil && !t.valid() {
		t.end()
	}
	if l.term != nil {
		l.term.noteProgress(p.request)
	}
	if p.op == opUnlock && l.term == nil && p.token.ballot.store != l.s.Store.Node() {
		l.fail(statusNotDone, p) // another node has the lock, and keeping it could deadlock
		return
	}
	if p.op == opUnlock || p.op == opForget {
		l.answer(p, response{})
		return
	}
	switch why := l.mayLead(); {
	case why != statusOK:
		l.answer(p, response{status: why})
	case l.term != nil:
		l.term.admit(p)
	default:
		l.early = append(l.early, p)
		if l.takeover == nil {
			l.takeOver()
		}
	}
}

func (l *leader) mayLead() status {
	switch s := l.s; {
	case l.stopped, s.stopping(), s.Peers.NeedsBootstrap(), s.direct.Load() > 0, l.view != s.view.Load(),
		!slices.Contains(l.Primaries, s.Self), !l.abstains.IsZero() && time.Now().Before(l.abstains),
		s.Store.Failed(), l.makesWay():
		return statusNotDone
	case s.hasMajority(l.group):
		return statusOK
	case s.cutOff(l.group):
		return statusDown
	}
	return statusNoMajority
}

// answer ends a request. Its origin may reuse it at once.
func (l *leader) answer(p *pending, r response) {
	if p.entered {
		l.s.leaveGate(p.slots)
	}
	if p.counted {
		l.s.InFlight.End(p.phase)
	}
	if p.op == opRun && r.status == statusOK && !p.local {
		r.payload = coordinator.AppendOutcomes(make([]byte, 0, usualOutcome*len(p.commands)), p.commands)
	}
	p.respond(r)
}

func (l *leader) fail(why status, all ...*pending) {
	for _, p := range all {
		l.answer(p, response{status: why})
	}
}
