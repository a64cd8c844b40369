package serial

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// leader serves the requests for one slot, one batch at a time. It has no goroutine: whoever brings a request, or the
// last vote of a round, takes the next step. Only steps that may block get a worker.
type leader struct {
	s        *Service
	slot     object.Slot
	arrived  mailbox[*pending]
	events   atomic.Int32 // see advance
	busy     atomic.Bool  // a takeover or a batch is under way, and owns the fields below
	watched  atomic.Bool  // the watchdog is going to call check
	checking atomic.Bool  // see checkHolder

	queue   []*pending
	term    *term     // nil unless this node leads
	blocked time.Time // since when all requests have waited for a transaction, or zero
}

// pending is a request at a leader.
type pending struct {
	*request
	deadline time.Time // it is not started afterwards
	respond  func(response)
}

func fail(batch []*pending, why status) {
	for _, p := range batch {
		p.respond(response{status: why})
	}
}

// submit queues an encoded request at its slot's leader, or relays it to the incumbent. It does not block.
func (s *Service) submit(payload []byte, deadline time.Time, respond func(response)) error {
	q, err := decode(payload, readRequest)
	if err != nil {
		return err
	}
	if to := s.incumbent(q.slot, s.Self); to != "" && !q.relayed {
		q.relayed = true
		s.resume(func() { s.ask(to, kindRequest, appendRequest(nil, q), respond) })
		return nil
	}
	l, ok := s.leaders.Load(q.slot)
	if !ok {
		l, _ = s.leaders.LoadOrStore(q.slot, &leader{s: s, slot: q.slot})
	}
	// A request that waits too long is refused while its origin still listens.
	l.(*leader).add(&pending{q, deadline.Add(-s.timeout() / 4), respond})
	return nil
}

func (l *leader) add(p *pending) {
	l.arrived.add(p)
	l.advance()
}

// advance takes a step after an event. If a step is running, even further up this stack, its caller takes another.
func (l *leader) advance() {
	for more := l.events.Add(1) == 1; more; more = l.events.Add(-1) > 0 {
		if !l.busy.Load() {
			l.step()
		}
	}
}

// step starts a takeover or a batch, if there is a request.
func (l *leader) step() {
	l.queue = l.arrived.moveTo(l.queue)
	if len(l.queue) == 0 {
		return
	}
	if entered := l.s.enter(); !entered {
		l.refuse(statusNotDone)
		return
	}
	l.busy.Store(true)
	v := l.s.view.Load()
	switch why := l.s.mayLead(v, l.slot); {
	case why != statusOK:
		l.refuse(why)
		l.end(nil)
	case l.leads(v):
		l.serve()
	default:
		l.s.resume(func() { l.takeOver(v) })
	}
}

// end ends what step has started. An error also ends the term.
func (l *leader) end(err error) {
	if err != nil {
		l.term = nil
	}
	l.busy.Store(false)
	l.s.leave()
	l.advance()
}

func (l *leader) refuse(why status) {
	fail(l.queue, why)
	l.queue = nil
}

func (s *Service) mayLead(v *view, slot object.Slot) status {
	switch {
	case s.stopping(), s.Peers.NeedsBootstrap(), s.direct.Load() > 0, !slices.Contains(v.table.Primaries(slot), s.Self):
		return statusNotDone
	case !s.hasMajority(v, slot):
		return statusNoMajority
	}
	return statusOK
}

// leads reports whether this node has a term, as far as it knows. A failed challenger's promise excludes its acceptor,
// so a term is renewed once that costs no lock.
func (l *leader) leads(v *view) bool {
	t := l.term
	return t != nil && t.view.id == v.id && t.ballot.compare(l.s.registers.get(l.slot).promised) >= 0 &&
		(!t.outbid() || t.lock != nil)
}

// takeOver begins a term and serves a batch in it. It blocks.
func (l *leader) takeOver(v *view) {
	above := l.s.registers.get(l.slot).promised.counter
	if t := l.term; t != nil {
		above = max(above, t.ballot.counter, t.rival.Load())
	}
	if l.s.Store.Standalone() {
		above = ballot{counter: above}.reopened().counter
	}
	t, err := l.s.takeOver(v, l.slot, above)
	switch {
	case err == nil:
		l.term = t
		l.serve()
		return
	case errors.Is(err, errSlotClosed):
		l.refuse(statusClosed)
	default:
		l.refuse(statusNotDone)
	}
	l.end(err)
}

// serve starts the next batch.
func (l *leader) serve() {
	batch := l.take()
	if len(batch) == 0 {
		l.wait()
		return
	}
	l.blocked = time.Time{}
	if batch[0].op == opSettle && l.term.lock != nil { // an abandoned lock would keep the term from being renewed
		l.checkHolder()
	}
	l.term.serve(batch, l.end)
}

// take removes the first request that need not wait for a transaction, together with those that can share its round.
func (l *leader) take() (batch []*pending) {
	now, waiting := time.Now(), l.queue[:0]
	for _, p := range l.queue {
		switch {
		case now.After(p.deadline) || (p.op == opRun && l.term.view.nodes[p.id.store] == ""):
			p.respond(response{status: statusNotDone})
		case len(batch) > 0 && !p.joins(batch), (p.op == opRun || p.op == opLock) && l.term.blocks(p.id):
			waiting = append(waiting, p)
		default:
			batch = append(batch, p)
		}
	}
	clear(l.queue[len(waiting):])
	l.queue = waiting
	return batch
}

// joins reports whether a request can share a round with others. Two of one origin cannot: one is a duplicate or stale.
func (p *pending) joins(batch []*pending) bool {
	return p.op == opRun && batch[0].op == opRun && replays(p.commands) == replays(batch[0].commands) &&
		!slices.ContainsFunc(batch, func(o *pending) bool { return o.id.store == p.id.store })
}

// blocks reports whether another transaction holds the slot.
func (t *term) blocks(id requestID) bool {
	return (t.entry.intent != nil && !mutant.Breaks("intent-does-not-block")) || (t.lock != nil && t.lock.txn != id)
}

// wait ends a step that has found nothing to serve. The next follows with a request, or after a tick.
func (l *leader) wait() {
	switch {
	case len(l.queue) == 0:
		l.blocked = time.Time{}
	case l.blocked.IsZero():
		l.blocked = time.Now()
	case time.Since(l.blocked) >= l.s.tick():
		l.blocked = time.Now()
		l.checkHolder()
	}
	l.busy.Store(false)
	l.s.leave()
	if before := l.watched.Swap(true); !before {
		l.s.watchdog.watch(l)
	}
	if !l.arrived.empty() {
		l.advance()
	}
}

func (l *leader) check() bool {
	l.watched.Store(false)
	l.advance()
	return false
}

// checkHolder releases the slot, in the background, if the transaction that holds it has failed.
func (l *leader) checkHolder() {
	if busy := l.checking.Swap(true); busy {
		return
	}
	s, held, open := l.s, l.term.lock, l.term.entry.intent
	s.start(func() {
		defer l.checking.Store(false)
		if open != nil {
			s.recoverIntent(l.slot, open)
		} else if running := s.isRunning(held.txn); !running {
			unlock := &request{op: opUnlock, token: held.token}
			l.add(&pending{unlock, time.Now().Add(s.timeout()), func(response) {}})
		}
	})
}
