package blocking

import (
	"container/list"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
)

// Outcome is the result of an attempt.
type Outcome uint8

const (
	// Nothing means that there was nothing to take.
	Nothing Outcome = iota
	// Completed means that the client has its reply: the elements it took, or an error.
	Completed
	// Unavailable means that the attempt had no effect, because the quorum cannot be met now.
	Unavailable
	// Skipped means that the attempt had no effect for a reason that says nothing about other waiters: another of its
	// slots is unavailable, or it needs more elements.
	Skipped
)

// Attempt is one attempt to take something for a client.
type Attempt struct {
	Waiter *Waiter
	// Key is the index in Waiter.Keys of the key to take from. An attempt on a shared type covers all keys, and one of
	// an Atomic waiter also those before Key.
	Key int
	// First means that the client has not blocked yet, so an error becomes its reply. Check means that other clients or
	// keys have priority: the attempt must take nothing, and must set Found.
	First, Check bool
	// Found is how many elements the key has.
	Found int
	// Max limits the elements taken, to leave some for other clients. 0 means as many as the client wants.
	Max int
	// Outcome must be set before the attempt is done.
	Outcome Outcome
}

// Client is the caller's side of a Waiter.
type Client interface {
	// Try makes attempts, in order, for this client and others of the same implementation. It calls done once, when all
	// have an outcome, possibly before it returns. If several checks of a client fail, the first gives its reply.
	Try(attempts []*Attempt, done func())
	// Waiting is called once, when the first attempts have found nothing and the client blocks. Its timeout and other
	// means of cancellation should start here.
	Waiting()
	// Done is called once, when the client has its reply or has left without one.
	Done(left bool)
}

// Waiter is a client that is blocked, or about to be. Pass it to Wait only once.
type Waiter struct {
	Client Client
	// Keys are the keys to wait for, all of one type. The first that has elements wins.
	Keys []Key
	// Quorum is the quorum of its attempts.
	Quorum ring.Quorum
	// Wants is the maximum number of elements it takes; 0 means one.
	Wants int
	// Atomic means that an attempt chooses among the keys and takes all that the client wants in one step, as serial
	// keys require. It may then pass older clients of its other keys, like any pop.
	Atomic bool
	// Group, unless empty, is equal for the waiters of a shared type that compete for the same entries.
	Group string

	// The fields below are guarded by Service.mu.

	began   time.Time
	entries []queueEntry
	// busy means that an attempt is in flight. Only checks overlap, or a client could take twice.
	busy       bool
	leaving    bool     // it leaves as soon as it is not busy
	arrivingAt *queue   // the queue whose batch a new client awaits before trying its next key; else nil
	keyIndex   int      // the index of that queue's key
	ended      bool     // it has been removed from all queues
	parked     []*queue // queues that are paused for this waiter
	retry      bool     // a key of a shared type has changed while it was busy

	deferrals int // how often it gave way to an earlier key; changed only while it is busy
}

// queueEntry is a waiter's position in a queue.
type queueEntry struct {
	queue   *queue
	element *list.Element
}

func (w *Waiter) wants() int { return min(max(w.Wants, 1), unlimited) }

// Wait makes a client attempt its keys, and block if they are empty. Its Done may be called before Wait returns.
func (s *Service) Wait(w *Waiter) {
	s.mu.Lock()
	w.began, w.busy = s.o.Now(), true
	for _, k := range w.Keys {
		q := s.queues[k]
		if q == nil {
			q = &queue{key: k, reroutes: s.o.Reroutes(k.Key)}
			s.queues[k] = q
		}
		if last := q.waiters.Back(); last == nil || last.Value.(*Waiter) != w { // a key may be named twice
			w.entries = append(w.entries, queueEntry{q, q.waiters.PushBack(w)})
		}
	}
	ahead := w.servingGroup()
	if ahead != nil {
		ahead.atEnd = append(ahead.atEnd, func(offerResult) { s.arrive(w, 0) })
	}
	s.mu.Unlock()
	if ahead == nil {
		s.arrive(w, 0)
	}
}

// maxChecks bounds the keys of one client that are checked together.
const maxChecks = 64

// arrive makes a new client's attempts, starting at key i. If a key has elements and other clients are ahead, it waits
// for a batch of that queue instead of moving on, because it must not take from a later key while an earlier one has
// elements for it. It also does so at every key but its first, since a batch checks the earlier keys again.
func (s *Service) arrive(w *Waiter, i int) {
	if i >= len(w.Keys) {
		s.block(w)
		return
	}
	attempts, next := s.firstAttempts(w, i)
	s.attempt(attempts, func() {
		for _, a := range attempts {
			if decided := s.arrived(a); decided {
				return
			}
		}
		s.arrive(w, next)
	})
}

// firstAttempts returns a new client's attempts from key i on, and the first key that they do not cover.
func (s *Service) firstAttempts(w *Waiter, i int) (attempts []*Attempt, next int) {
	if w.Keys[0].shared() {
		return []*Attempt{{Waiter: w, First: true}}, len(w.Keys)
	}
	if i == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return []*Attempt{{Waiter: w, First: true, Check: s.queues[w.Keys[0]].first() != w}}, 1
	}
	if w.Atomic {
		return []*Attempt{{Waiter: w, Key: len(w.Keys) - 1, First: true}}, len(w.Keys)
	}
	for next = min(i+maxChecks, len(w.Keys)); i < next; i++ {
		attempts = append(attempts, &Attempt{Waiter: w, Key: i, First: true, Check: true})
	}
	return attempts, next
}

// arrived handles the outcome of a new client's attempt. It returns false if the client should try its next key.
func (s *Service) arrived(a *Attempt) bool {
	w := a.Waiter
	switch {
	case a.Outcome == Completed:
		s.mu.Lock()
		s.end(w, false)
		s.unlock()
	case a.Check && a.Found > 0:
		s.mu.Lock()
		q := s.queues[w.Keys[a.Key]]
		w.arrivingAt, w.keyIndex = q, a.Key
		q.arrivals = append(q.arrivals, w)
		q.credit = max(q.credit, min(a.Found, unlimited))
		if i := slices.Index(w.parked, q); i >= 0 { // the queue was paused for this client
			w.parked = slices.Delete(w.parked, i, i+1)
			q.running = false
		}
		s.advance(q)
		s.unlock()
	default:
		return false
	}
	return true
}

// continueArrival resumes a new client's attempts at key i, after it waited for a batch. mu must be held.
func (s *Service) continueArrival(w *Waiter, i int) {
	w.arrivingAt = nil
	s.later(func() { s.arrive(w, i) })
}

// releaseArrivals resumes the new clients that no batch included before the round ended. If a client was served,
// elements may remain, so they retry the key; otherwise they move on to their next. mu must be held.
func (s *Service) releaseArrivals(q *queue) {
	arrivals := q.arrivals
	q.arrivals = nil
	for _, w := range arrivals {
		switch {
		case w.arrivingAt != q:
		case q.took > 0:
			s.continueArrival(w, w.keyIndex)
		default:
			s.continueArrival(w, w.keyIndex+1)
		}
	}
}

// block blocks a client whose first attempts found nothing.
func (s *Service) block(w *Waiter) {
	w.Client.Waiting()
	s.mu.Lock()
	var changed []Key
	if !w.leaving {
		for _, p := range w.entries {
			if q := p.queue; !q.watched || q.reportsChanges() {
				q.watched = true
				changed = append(changed, q.key)
			}
		}
	}
	s.free(w)
	s.unlock()
	s.announce(changed)
}

// Leave unblocks a client without a reply. It may have been served already; Done reports which.
func (s *Service) Leave(w *Waiter) {
	s.mu.Lock()
	switch {
	case w.ended:
	case w.busy:
		w.leaving = true
	default:
		s.end(w, true)
	}
	s.unlock()
}

// notifyLeft notifies coordinators that a client has left without a reply. Otherwise the clients after it would inherit
// its priority over those of other nodes. mu must be held.
func (s *Service) notifyLeft(w *Waiter) {
	var notices []notice
	for _, p := range w.entries {
		if p.queue.watched && p.queue.reportsChanges() {
			notices = append(notices, notice{p.queue.key, s.stateOf(p.queue)})
		}
	}
	s.later(func() { s.sendNotices(notices) })
}

// end removes a client from all queues. mu must be held.
func (s *Service) end(w *Waiter, left bool) {
	w.ended, w.busy, w.arrivingAt = true, false, nil
	for _, p := range w.entries {
		p.queue.waiters.Remove(p.element)
		s.drop(p.queue)
	}
	s.later(func() { w.Client.Done(left) })
	if left {
		s.notifyLeft(w)
	}
	s.resumeQueues(w)
}

// drop deletes a queue that is empty and has no batch running. mu must be held.
func (s *Service) drop(q *queue) {
	if q.waiters.Len() == 0 && !q.running && s.queues[q.key] == q {
		delete(s.queues, q.key)
	}
}

// free releases a waiter after an attempt that got nothing. mu must be held.
func (s *Service) free(w *Waiter) {
	if w.arrivingAt != nil {
		s.continueArrival(w, w.keyIndex+1)
		return
	}
	w.busy = false
	if w.leaving {
		s.end(w, true)
		return
	}
	s.resumeQueues(w)
}

// resumeQueues resumes the queues that were waiting for w to be free. mu must be held.
func (s *Service) resumeQueues(w *Waiter) {
	parked, retry := w.parked, w.retry
	w.parked, w.retry = nil, false
	for _, q := range parked {
		q.running = false
		s.advance(q)
	}
	if !w.ended && retry {
		w.busy = true
		a := &Attempt{Waiter: w}
		s.later(func() { w.Client.Try([]*Attempt{a}, func() { s.retried(a) }) })
	}
}

// retried handles the outcome of an attempt that was postponed because the waiter was busy.
func (s *Service) retried(a *Attempt) {
	s.mu.Lock()
	if a.Outcome == Completed {
		s.end(a.Waiter, false)
	} else {
		s.free(a.Waiter)
	}
	s.unlock()
}
