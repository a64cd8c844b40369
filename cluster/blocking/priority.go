package blocking

import (
	"slices"
	"time"
)

// A client takes from the first of its keys that has elements. Offers for different keys arrive in any order, also
// after one transaction has filled them all. So before a client takes from a key, its earlier keys are checked. If one
// has elements, the turn pauses and the client waits for that key's own offer, which respects older clients on all
// nodes. The turn resumes when the client is served, or after deferral, since those others may have emptied the key.

const (
	deferral = 2 * time.Millisecond
	// maxDeferrals bounds the wait for an offer that may be lost. After that the client takes what it is offered.
	maxDeferrals = 100
)

// turnAttempts are the attempts of one turn of a queue.
type turnAttempts struct {
	queue  *queue
	chosen []*Attempt
	// ready is how many of chosen, from the first on, may take from the key.
	ready int
	// earlier is the key that has elements, among those of the waiter of chosen[ready].
	earlier int
}

// try makes the attempts of a turn. It first checks the waiters' earlier keys, from the key at index on.
func (s *Service) try(t *turnAttempts, index int) {
	var checks []*Attempt
	var places []int
	for i, a := range t.chosen[:t.ready] {
		if index < a.Key && !t.queue.key.shared() && a.Waiter.deferrals < maxDeferrals {
			checks, places = append(checks, &Attempt{Waiter: a.Waiter, Key: index, Check: true}), append(places, i)
		}
	}
	switch {
	case len(checks) > 0:
		s.check(checks, func() {
			if i := slices.IndexFunc(checks, func(a *Attempt) bool { return a.Found > 0 }); i >= 0 {
				t.ready, t.earlier = places[i], index
			}
			s.try(t, index+1)
		})
	case t.ready > 0:
		t.chosen[0].Waiter.Client.Try(t.chosen[:t.ready], func() { s.turned(t) })
	default:
		s.turned(t)
	}
}

// check sets Found of attempts; a key that cannot be read counts as empty. A standalone node reads its store directly,
// so that a client is served before the next command of the client that pushed.
func (s *Service) check(checks []*Attempt, done func()) {
	if !s.o.Standalone() {
		checks[0].Waiter.Client.Try(checks, done)
		return
	}
	for _, a := range checks {
		key := a.Waiter.Keys[a.Key]
		key.DB = s.o.Stored(key.DB)
		if kind, n := s.o.Store.Elements(key.Key); kind == key.Kind {
			a.Found = int(min(n, unlimited))
		}
	}
	done()
}

// putBack releases the waiters of a turn that did not attempt. It reports whether the queue is paused for the first of
// them. mu is held.
func (s *Service) putBack(t *turnAttempts) (paused bool) {
	q, rest := t.queue, t.chosen[t.ready:]
	if len(rest) == 0 {
		return false
	}
	first := rest[0].Waiter
	first.deferrals++
	arriving := first.comes != nil
	for _, a := range rest {
		if a.Waiter.comes == nil {
			s.free(a.Waiter)
		}
	}
	if arriving {
		s.passed(first, t.earlier)
	}
	if first.ended {
		return false
	}
	q.turning, first.parked = true, append(first.parked, q)
	s.later(func() { s.o.After(deferral, func() { s.resume(q, first) }) })
	return true
}

// resume ends the pause of a queue, unless the waiter that it was for has done so.
func (s *Service) resume(q *queue, w *Waiter) {
	s.mu.Lock()
	if i := slices.Index(w.parked, q); i >= 0 {
		w.parked = slices.Delete(w.parked, i, i+1)
		q.turning = false
		s.turn(q)
	}
	s.unlock()
}
