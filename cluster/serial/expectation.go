package serial

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// expectation is the wait for one node's answer.
type expectation struct {
	s     *Service
	from  ring.NodeID
	group *group // has the nodes that could answer instead; may be nil
	due   time.Time
	ended atomic.Bool
	done  func(response)
	late  atomic.Pointer[chan response] // takes the first response after the wait was abandoned
}

// expect returns a function that passes its first response on to done. If the node fails before, or this one stops,
// done gets statusAbandoned or statusUnknown instead.
func (s *Service) expect(from ring.NodeID, g *group, due time.Time, done func(response)) func(response) {
	e := &expectation{s: s, from: from, group: g, due: due, done: done}
	s.watchdog.watch(e)
	return e.end
}

func (e *expectation) end(r response) {
	if before := e.ended.Swap(true); !before {
		e.done(r)
	} else if late := e.late.Swap(nil); late != nil {
		*late <- response{status: r.status, payload: bytes.Clone(r.payload)}
	}
}

func (e *expectation) check() bool {
	switch {
	case e.ended.Load():
	case e.s.stopping():
		e.end(response{status: statusUnknown})
	case e.s.overdue(e.due):
		e.s.probe(e.from, e.due)
		if hopeless := e.hopeless(); hopeless {
			late := make(chan response, 1)
			e.late.Store(&late)
			e.end(response{status: statusAbandoned, late: late})
		}
	}
	return !e.ended.Load()
}

// ask is call, but does not wait for a peer that has stopped answering.
func (s *Service) ask(to ring.NodeID, g *group, kind uint8, payload []byte, done func(response)) {
	s.call(s.view.Load(), to, kind, payload, s.expect(to, g, dueAfter(payload), done))
}

// hopeless reports whether to stop waiting. A silent or very slow leader is left only for a majority that answers much
// sooner. If all are slow, the fault is likely to be this node's, and a takeover would take longer still.
func (e *expectation) hopeless() bool {
	s := e.s
	if e.group == nil {
		return !s.Peers.IsResponsive(e.from)
	}
	lag, sooner := s.ping(e.from), 0
	for _, id := range e.group.Primaries {
		if other := s.ping(id); id != e.from && 2*other <= max(lag, silentTicks*s.tick()) {
			sooner++
		}
	}
	slow := min(lag, time.Since(e.due)) >= max(silentTicks*s.tick(), s.timeout()/8)
	return sooner >= e.group.majority() && (slow || !s.Peers.IsResponsive(e.from))
}

// pinger measures the round trip to one peer, for all who wait.
type pinger struct {
	mu      sync.Mutex // guards the fields below
	sent    time.Time
	pending bool
	took    time.Duration // the latest ping that has ended
}

// ping returns how long a node takes to answer by now, and keeps that figure fresh.
func (s *Service) ping(id ring.NodeID) time.Duration {
	if id == s.Self {
		return 0
	}
	stored, _ := s.pingers.LoadOrStore(id, &pinger{})
	p := stored.(*pinger)
	p.mu.Lock()
	lag, age := p.took, time.Since(p.sent)
	if p.pending {
		lag = max(lag, age)
	}
	due := !p.pending && age >= s.tick()/2
	if due {
		p.sent, p.pending = time.Now(), true
	}
	p.mu.Unlock()
	if due {
		s.call(s.view.Load(), id, kindRunning, appendID(nil, requestID{}), func(r response) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.pending, p.took = false, time.Since(p.sent)
			if r.status != statusConflict { // which says that no such transaction runs
				p.took = s.timeout()
			}
		})
	}
	return lag
}
