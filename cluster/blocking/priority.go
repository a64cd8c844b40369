package blocking

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// A client takes from the first of its keys that has elements. Offers for different keys arrive in any order, even
// after one transaction has filled them all, so a client's earlier keys are checked before it takes from a key. If one
// has elements, the batch pauses and the client waits for that key's own offer, which respects older clients on all
// nodes. The batch resumes when the client is served, or after deferral, since those clients may have emptied the key.

const (
	deferral = 2 * time.Millisecond
	// maxDeferrals bounds the wait for an offer that may be lost. After that the client takes what it is offered.
	maxDeferrals = 100
)

// attemptBatch is one batch of attempts on a queue's key.
type attemptBatch struct {
	queue  *queue
	chosen []*Attempt
	// ready is how many of chosen, from the first on, may take from the key.
	ready int
	// earlier is the index of the key that has elements, among the keys of the waiter of chosen[ready].
	earlier int
}

// checksFrom returns the checks of the waiters' earlier keys from index on, in order. Waiters share those of a key.
func (t *attemptBatch) checksFrom(index int) (checks []*Attempt) {
	type read struct {
		Key
		ring.Quorum
	}
	seen := map[read]bool{}
	for _, a := range t.chosen[:t.ready] {
		w := a.Waiter
		if w.Atomic || w.deferrals >= maxDeferrals {
			continue
		}
		for i := index; i < min(a.Key, index+maxChecks); i++ {
			if r := (read{w.Keys[i], w.Quorum}); !seen[r] {
				seen[r], checks = true, append(checks, &Attempt{Waiter: w, Key: i, Check: true})
			}
		}
	}
	return checks
}

// try makes the attempts of a batch. It first checks the waiters' earlier keys, starting at index.
func (s *Service) try(t *attemptBatch, index int) {
	switch checks := t.checksFrom(index); {
	case len(checks) > 0:
		s.attempt(checks, func() {
			if i := slices.IndexFunc(checks, func(a *Attempt) bool { return a.Found > 0 }); i >= 0 {
				t.ready = slices.IndexFunc(t.chosen, func(a *Attempt) bool { return a.Waiter == checks[i].Waiter })
				t.earlier = checks[i].Key
			}
			s.try(t, index+maxChecks)
		})
	case t.ready > 0:
		s.attempt(t.chosen[:t.ready], func() { s.batchDone(t) })
	default:
		s.batchDone(t)
	}
}

// attempt makes attempts. A standalone node answers checks from its store, so that a client is served before the next
// command of the client that pushed. A key that cannot be read counts as empty.
func (s *Service) attempt(attempts []*Attempt, done func()) {
	if attempts[0].Check && s.o.Standalone() {
		if wrongType := s.checkLocally(attempts); !wrongType || !attempts[0].First { // a new client needs the error
			done()
			return
		}
	}
	attempts[0].Waiter.Client.Try(attempts, done)
}

// checkLocally sets Found from the local store, and reports whether a key has another type.
func (s *Service) checkLocally(checks []*Attempt) (wrongType bool) {
	for _, a := range checks {
		key := a.Waiter.Keys[a.Key]
		key.DB = s.o.Stored(key.DB)
		if kind, n := s.o.Store.Elements(key.Key); kind == key.Kind {
			a.Found = int(min(n, unlimited))
		} else if kind != object.None {
			wrongType = true
		}
	}
	return wrongType
}

// putBack releases the waiters of a batch that did not attempt. It reports whether the queue is paused for the first of
// them. mu must be held.
func (s *Service) putBack(t *attemptBatch) (paused bool) {
	q, skipped := t.queue, t.chosen[t.ready:]
	if len(skipped) == 0 {
		return false
	}
	first := skipped[0].Waiter
	first.deferrals++
	arriving := first.arrivingAt != nil
	for _, a := range skipped {
		if a.Waiter.arrivingAt == nil {
			s.free(a.Waiter)
		}
	}
	if arriving {
		s.continueArrival(first, t.earlier)
	}
	if first.ended {
		return false
	}
	q.running, first.parked = true, append(first.parked, q)
	s.later(func() { s.o.After(deferral, func() { s.resume(q, first) }) })
	return true
}

// resume resumes a queue that was paused for w, unless w has already done so.
func (s *Service) resume(q *queue, w *Waiter) {
	s.mu.Lock()
	if i := slices.Index(w.parked, q); i >= 0 {
		w.parked = slices.Delete(w.parked, i, i+1)
		q.running = false
		s.advance(q)
	}
	s.unlock()
}
