package blocking

import (
	"container/list"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Key is what clients wait for: elements of a given type at a key.
type Key struct {
	object.Key
	Kind object.Kind
}

// shared reports whether one change can serve all waiters, as a stream entry does. An element of any other type goes to
// one client.
func (k Key) shared() bool { return k.Kind == object.Stream }

// queue holds this node's clients that wait for one key. It is guarded by Service.mu.
//
// One batch of attempts runs at a time. For a shared type, see readers. Otherwise only the waiters at the head
// attempt: once one gets nothing, the key is empty and the others need not try.
type queue struct {
	key     Key
	waiters list.List // of *Waiter, oldest first

	credit   int                 // how many more elements may be taken
	running  bool                // a batch is running, or is paused until its first waiter is free
	again    bool                // elements may have arrived since the batch began
	readers  readers             // for a shared type
	refused  []ring.Quorum       // quorums that cannot be met now
	skipped  map[*Waiter]bool    // waiters whose attempt in this round was Skipped
	took     int                 // how many clients were served in this round
	atEnd    []func(offerResult) // called when this round ends: they respond to offers, or start new consumers
	arrivals []*Waiter           // new clients that wait for a batch to include them
	reroutes uint32              // Options.Reroutes when the queue was created or last polled
	// watched means that the key's coordinator has been notified of the queue.
	watched bool
}

const (
	// maxBatch bounds the attempts in one batch.
	maxBatch = 128
	// unlimited is the credit when the number of elements is unknown.
	unlimited = 1 << 30
)

// first returns the oldest waiter, or nil.
func (q *queue) first() *Waiter {
	if e := q.waiters.Front(); e != nil {
		return e.Value.(*Waiter)
	}
	return nil
}

// choose returns the next batch of attempts. It returns none if the round is over, or is paused until a waiter is free.
func (q *queue) choose() (chosen []*Attempt) {
	if q.key.shared() {
		return q.chooseReaders()
	}
	credit := q.credit
	for e := q.waiters.Front(); e != nil && credit > 0 && len(chosen) < maxBatch; e = e.Next() {
		w := e.Value.(*Waiter)
		arriving := w.arrivingAt == q
		switch {
		case arriving:
		case w.busy && len(chosen) == 0: // queues pause only for their oldest busy waiter, and so never for each other
			w.parked = append(w.parked, q)
			q.running = true
			return nil
		case w.busy:
			return chosen
		case slices.Contains(q.refused, w.Quorum), q.skipped[w]:
			continue
		}
		limit := min(credit, w.wants())
		chosen = append(chosen, &Attempt{Waiter: w, Key: w.keyOf(q), First: arriving, Max: limit})
		credit -= limit
	}
	return chosen
}

// group is a run of consecutive clients in a queue.
type group struct {
	age     time.Duration // how long the first of them has waited
	clients int64
	each    int64 // how many elements each of them wants
}

// state is a snapshot of a queue, as reported to the key's coordinator.
type state struct {
	seq    uint64  // orders the states from one node
	groups []group // oldest first; empty if no client waits
}

// maxGroups bounds the groups in a state. The first clients are one group each, and the remainder share the last.
const maxGroups = 8

// groups summarizes the waiting clients.
func (q *queue) groups(now time.Time) (waiters []group) {
	for e := q.waiters.Front(); e != nil; e = e.Next() {
		w := e.Value.(*Waiter)
		if len(waiters) == maxGroups-1 {
			return append(waiters, group{now.Sub(w.began), int64(q.waiters.Len() - len(waiters)), 1})
		}
		waiters = append(waiters, group{now.Sub(w.began), 1, int64(w.wants())})
	}
	return waiters
}

// reportsChanges reports whether the coordinator is notified whenever a client joins or leaves. For a long queue the
// periodic notices suffice.
func (q *queue) reportsChanges() bool { return !q.key.shared() && q.waiters.Len() < maxGroups }

// offerResult is the response to an offer.
type offerResult struct {
	took int // how many clients were served
	state
}

// end ends a round.
func (q *queue) end(s state) (calls []func(offerResult), a offerResult) {
	a = offerResult{q.took, s}
	calls = q.atEnd
	q.atEnd, q.refused, q.skipped, q.credit, q.took, q.readers = nil, nil, nil, 0, 0, readers{}
	return calls, a
}
