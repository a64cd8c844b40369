package serial

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Errors that say that nothing was done.
var (
	errNoMajority = fmt.Errorf("%w: a serial key needs a majority of its primaries", coordinator.ErrClusterDown)
	errBusy       = fmt.Errorf("%w: a key stayed locked, or without a leader", coordinator.ErrClusterDown)
	errOldNodes   = fmt.Errorf("%w: serial keys need all nodes to be upgraded", coordinator.ErrClusterDown)
	// errRegrouped means that a ring change has spread a request's slots over several groups.
	errRegrouped = errors.New("the slots have different leaders")
)

// majorityTicks is for how many hedge delays a request waits for connections to a majority.
const majorityTicks = 10

// delivery sends a request to its group's primaries in turn, until one gives a final response or the timeout has
// passed. Its methods do not block.
type delivery struct {
	s *Service
	request
	done   func(*delivery)
	shares []share // of its commands

	began    time.Time
	opened   bool // the request has got its id here
	group    *group
	attempts int
	tried    []ring.NodeID
	hopeful  bool // one of those is connected to a quorum
	// late has the answer to an abandoned attempt, if no other can have taken effect before the current one.
	late <-chan response

	// The outcome. err is coordinator.ErrNoQuorum if the request may have taken effect.
	leader   ring.NodeID
	response response
	err      error
}

// deliver starts a delivery. It may call done before it returns.
func (s *Service) deliver(q request, done func(*delivery)) {
	(&delivery{s: s, request: q, done: done, began: time.Now()}).start()
}

// notify is deliver for a request whose outcome does not matter.
func (s *Service) notify(q request) { s.deliver(q, func(*delivery) {}) }

// send delivers requests side by side, and waits for all.
func (s *Service) send(requests ...request) []*delivery {
	all, now := make([]*delivery, len(requests)), time.Now()
	var open sync.WaitGroup
	open.Add(len(requests))
	done := func(*delivery) { open.Done() }
	for i, q := range requests {
		all[i] = &delivery{s: s, request: q, done: done, began: now}
		if first := s.outbox.add(all[i]); first {
			s.resume(s.startDeliveries)
		}
	}
	open.Wait()
	return all
}

// startDeliveries starts the deliveries of all transactions together, so that they share writes to peers and batches.
func (s *Service) startDeliveries() {
	runtime.Gosched() // one response usually wakes many transactions
	for all := s.outbox.take(nil); len(all) > 0; all = s.outbox.take(all) {
		s.Coordinator.Hold()
		for _, d := range all {
			d.start()
		}
		s.Coordinator.Release()
	}
}

// forget tells a leader soon of the ids in group.finished, unless other requests do.
func (s *Service) forget(g *group) {
	if before := g.forgetting.Swap(true); before {
		return
	}
	time.AfterFunc(s.tick()/2, func() {
		g.forgetting.Store(false)
		if !g.finished.empty() {
			s.notify(request{op: opForget, slots: g.Slots[:1], id: requestID{store: s.Store.Node()}})
		}
	})
}

func (d *delivery) start() {
	d.err = errNoMajority
	if !d.s.ordinary && !d.s.Peers.AllSpeak(transport.VersionOrdered) {
		d.fail(errOldNodes)
		return
	}
	if d.id == (requestID{}) && d.mayTakeEffect() {
		if err := d.s.open(&d.request); err != nil {
			d.fail(err)
			return
		}
		d.opened = true
	}
	d.next()
}

// next makes the next attempt.
func (d *delivery) next() {
	s := d.s
	if d.group = s.view.Load().groupOfAll(d.slots); d.group == nil {
		d.regroup()
		return
	}
	if (d.attempts > 0 && d.isOutdated()) || s.stopping() {
		d.fail(d.err)
		return
	}
	if len(d.commands) > 0 && d.commands[0].Late() { // all have the same deadline
		d.fail(coordinator.ErrLate)
		return
	}
	d.attempts++
	d.leader = d.nextLeader()
	switch found := d.leader != "" && s.Peers.IsResponsive(d.leader); {
	case found && d.size() > largeEntry:
		s.resume(d.attempt)
	case found:
		d.attempt()
	case d.retry || !d.hopeless():
		d.tried, d.hopeful = nil, false
		time.AfterFunc(s.backoff(d.attempts), d.next)
	case s.mayGoUnordered(d.group, &d.request):
		d.fail(coordinator.ErrUnordered)
	default:
		d.fail(errNoMajority)
	}
}

// nextLeader returns the primary to try, or "". The granter of a lock goes first: a takeover would end the lock.
func (d *delivery) nextLeader() ring.NodeID {
	if d.attempts == 1 && d.token != (lockToken{}) {
		granter := d.group.view.nodes[d.token.ballot.store]
		if slices.Contains(d.group.Primaries, granter) && d.s.Peers.IsResponsive(granter) {
			return granter
		}
	}
	return d.s.Peers.FirstOf(d.group.Primaries, d.tried, silentTicks*d.s.tick())
}

// timeout returns for how long attempts may begin. Before a node learns that it is the slow one, it takes its leaders
// for silent, and can spend a whole timeout on taking over. Its commands must still get to another primary then.
func (d *delivery) timeout() time.Duration {
	if d.op == opRun && d.s.Peers.IsSlow(d.s.Self) {
		return 2 * d.s.timeout()
	}
	return d.s.timeout()
}

// isOutdated reports whether the request must not be sent again.
func (d *delivery) isOutdated() bool {
	return time.Since(d.began) >= d.timeout() || (d.readsKeys() && d.s.Peers.MissedSwap(d.began))
}

// hopeless reports whether to stop after all primaries were tried. Nodes that are only unresponsive may be busy, or
// this one has been, so they are worth waiting for.
func (d *delivery) hopeless() bool {
	s := d.s
	if !s.ordinary || !d.readsKeys() {
		return time.Since(d.began) > majorityTicks*s.tick() && s.cutOff(d.group)
	}
	return !d.hopeful && (len(d.tried) > 0 || s.cutOff(d.group)) && !s.Peers.Reconnecting()
}

func (d *delivery) attempt() {
	if d.id != (requestID{}) {
		d.finished = d.group.finished.moveTo(d.finished)
	}
	if d.op == opRun {
		d.s.Routed(d.commands, d.leader, d.retry)
	}
	d.read = originRead{}
	if d.leader != d.s.Self {
		d.read = d.s.readAtOrigin(d.group, &d.request)
	}
	d.s.attempt(d.leader, &d.request, d.answered)
}

// regroup continues a request whose slots have come apart. Commands keep their id, under which they may have results.
func (d *delivery) regroup() {
	if d.op != opRun {
		d.fail(errRegrouped)
		return
	}
	d.s.sendCommands(d.request, d.began, newSubmission(d.commands, func() {
		d.err = nil
		d.end()
	}))
}

func (d *delivery) answered(r response) {
	switch r.status {
	case statusNoMajority, statusDown:
		d.err = errNoMajority
	case statusClosed:
		if !d.retry {
			d.fail(errSlotClosed)
			return
		}
	case statusNotDone:
		d.err = errBusy
	case statusUnknown, statusAbandoned:
		if d.late = r.late; d.retry {
			d.late = nil
		}
		d.retry = d.retry || d.mayTakeEffect()
	default:
		d.succeed(r)
		return
	}
	resetOutcomes(d.commands)
	d.hopeful = d.hopeful || r.status != statusDown
	// A deposed leader gets a second chance, to take over again.
	if d.attempts > 1 || (r.status != statusNotDone && r.status != statusUnknown) {
		d.tried = append(d.tried, d.leader)
	}
	d.next()
}

func (d *delivery) succeed(r response) {
	d.response, d.err = r, nil
	switch r.status {
	case statusUnordered:
		d.err = coordinator.ErrUnordered
	case statusUnderReplicated:
		d.err = coordinator.ErrNoQuorum
	}
	if d.opened && !d.retry { // no other attempt can arrive, so the result need not wait for the floor
		d.group.finished.add(d.id.number)
		if d.replyBytes() > shortResult {
			d.s.forget(d.group)
		}
	}
	if len(r.payload) > largeEntry {
		d.s.resume(d.end)
	} else {
		d.end()
	}
}

func (d *delivery) replyBytes() int {
	n := len(d.response.payload)
	for _, c := range d.commands {
		n += len(c.Reply)
	}
	return n
}

// fail ends the delivery on another goroutine. The requests behind it may fail at once too, and would all nest.
func (d *delivery) fail(err error) {
	switch d.err = err; {
	case d.retry:
		d.err = coordinator.ErrNoQuorum
	case d.s.ordinary && errors.Is(err, errNoMajority):
		d.err = coordinator.ErrClusterDown
	}
	d.s.resume(d.end)
}

func (d *delivery) end() {
	if d.opened {
		d.s.requests.close(d.id)
	}
	d.done(d)
}

// attempt sends a request to one node. If that is this one, its leader owns the request until it responds.
func (s *Service) attempt(to ring.NodeID, q *request, done func(response)) {
	if to == s.Self {
		s.submit(&pending{request: q, local: true, respond: done}, time.Now().Add(s.timeout()))
	} else {
		payload := appendRequest(make([]byte, 0, q.overhead()+q.size()), q)
		if q.by != 0 && s.Peers.Speaks(string(to), transport.VersionAuthors) {
			payload = appendNumber(payload, q.by)
		}
		s.ask(to, s.view.Load().groupOf(q.slots[0]), kindRequest, payload, done)
	}
}

// backoff returns a random pause that grows with the attempts, up to a tick.
func (s *Service) backoff(attempts int) time.Duration {
	return rand.N(s.tick() * time.Duration(min(attempts, 10)) / 10)
}
