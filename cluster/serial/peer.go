package serial

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Calls to peers, and failure detection. A wrong suspicion costs time, never correctness.

// call sends a request to a peer. If their views differ, they exchange member records before done is called.
func (s *Service) call(v *view, to ring.NodeID, kind uint8, payload []byte, done func(response)) {
	if s.Peers.SpeaksOnlyBelow(string(to), transport.VersionSerial) {
		done(response{status: statusNoMajority})
		return
	}
	timeout := s.timeout() + transport.TransferTime(len(payload))
	s.Peers.CallBy(string(to), kind, v.id, payload, timeout, func(r transport.Reply) {
		switch {
		case errors.Is(r.Err, transport.ErrNotSent):
			done(response{status: statusNotDone})
		case r.Err != nil:
			done(response{status: statusUnknown})
		case status(r.Status) == statusOtherView:
			s.Peers.Agree(to, func(bool) { done(response{status: statusNotDone}) })
		default:
			done(response{status(r.Status), r.Payload})
		}
	})
}

// silentTicks is for how many hedge delays a peer may answer nothing before it counts as failed.
const silentTicks = 4

func (s *Service) maxSilence(id ring.NodeID) time.Duration {
	settings := s.Settings()
	return silentTicks * max(settings.HedgeDelay, settings.HedgeAfter(s.Peers.Late(string(id))))
}

// responsive reports whether a node is connected, and not known to have stopped answering.
func (s *Service) responsive(id ring.NodeID) bool {
	up, silence := s.Peers.Reach(string(id))
	return id == s.Self || (up && (silence == 0 || silence < s.maxSilence(id)))
}

// probe is called at each tick by a caller that has waited for a node since some time.
func (s *Service) probe(id ring.NodeID, since time.Time) {
	if id != s.Self {
		s.Peers.Probe(string(id), coordinator.KindProbe)
		// Suspect looks at every call in flight, so the callers share it.
		stored, _ := s.suspected.Load(id)
		last, _ := stored.(time.Time)
		if limit := s.maxSilence(id); time.Since(since) >= limit && time.Since(last) >= s.tick()/4 {
			s.suspected.Store(id, time.Now())
			s.Peers.Suspect(string(id), limit)
		}
	}
}

// dueAfter returns when to begin expecting an answer to a message. A node that copies megabytes may stall for a moment,
// and sending them to the next one would only make that worse.
func dueAfter(payload []byte) time.Time { return time.Now().Add(transport.TransferTime(len(payload))) }

// mayAnswer reports whether it is worth waiting for a node whose answer is due from some time on.
func (s *Service) mayAnswer(id ring.NodeID, due time.Time) bool {
	return s.responsive(id) || time.Until(due) > s.tick()
}

// overdue reports whether an answer has taken long enough for a check on its sender.
func (s *Service) overdue(due time.Time) bool { return time.Since(due) >= s.tick()/2 }

// expectation is the wait for one node's answer.
type expectation struct {
	s     *Service
	from  ring.NodeID
	due   time.Time
	ended atomic.Bool
	done  func(response)
}

// expect returns a function that passes its first response on to done. If the node fails before, or this one stops,
// done gets statusUnknown instead.
func (s *Service) expect(from ring.NodeID, due time.Time, done func(response)) func(response) {
	e := &expectation{s: s, from: from, due: due, done: done}
	s.watchdog.watch(e)
	return e.end
}

func (e *expectation) end(r response) {
	if before := e.ended.Swap(true); !before {
		e.done(r)
	}
}

func (e *expectation) check() bool {
	switch {
	case e.ended.Load():
	case e.s.stopping():
		e.end(response{status: statusUnknown})
	case e.s.overdue(e.due):
		e.s.probe(e.from, e.due)
		if !e.s.responsive(e.from) {
			e.end(response{status: statusUnknown})
		}
	}
	return !e.ended.Load()
}

// ask is call, but does not wait for a peer that has stopped answering.
func (s *Service) ask(to ring.NodeID, kind uint8, payload []byte, done func(response)) {
	s.call(s.view.Load(), to, kind, payload, s.expect(to, dueAfter(payload), done))
}
