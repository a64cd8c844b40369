package blocking

import (
	"container/list"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
)

// Key is what clients wait for: something of a type at a key.
type Key struct {
	object.Key
	Kind object.Kind
}

// shared reports whether one change may be for all that wait, as an entry of a stream is: what one client reads another can
// still read. Of other types an element is for one client.
func (k Key) shared() bool { return k.Kind == object.Stream }

// queue is the clients of this node that wait for one key. It belongs to the Service's mu.
//
// One turn of attempts is made at a time. Of a type whose elements are for one client each, the first in the queue attempt;
// when one gets nothing the key is empty and those behind need not try. Of a shared type all attempt, in order.
type queue struct {
	key     Key
	waiters list.List // of *Waiter, longest first

	credit  int             // how many more may take something
	turning bool            // a turn is under way, or put off until the first waiter is free
	again   bool            // something may have come since the turn began
	next    *list.Element   // of a shared type, the first that has not attempted in this round
	refused []quorum.Choice // quorums that cannot be met now
	took    int             // how many have taken something in this round
	offers  []func(answer)  // offers that this round is the answer to
	comers  []*Waiter       // those that have just come and wait for their turn, or did
	// watched says that the key's coordinator has been told of the queue.
	watched bool
}

const (
	// maxTurn bounds the attempts that are made together.
	maxTurn = 128
	// unlimited is the credit when it is not known how much there is.
	unlimited = 1 << 30
)

// first is the waiter that has waited longest, nil when there is none.
func (q *queue) first() *Waiter {
	if e := q.waiters.Front(); e != nil {
		return e.Value.(*Waiter)
	}
	return nil
}

// remove takes a waiter out.
func (q *queue) remove(e *list.Element) {
	if q.next == e {
		q.next = e.Next()
	}
	q.waiters.Remove(e)
}

// choose picks the waiter that attempts next. It returns none when the round is over, or put off until a waiter is free.
func (q *queue) choose() (chosen []*Attempt) {
	if q.key.shared() {
		for q.next != nil && len(chosen) < maxTurn {
			w := q.next.Value.(*Waiter)
			q.next = q.next.Next()
			if w.busy {
				w.retry = append(w.retry, q)
				continue
			}
			chosen = append(chosen, &Attempt{Waiter: w, Key: w.keyOf(q)})
		}
		return chosen
	}
	credit := q.credit
	for e := q.waiters.Front(); e != nil && credit > 0 && len(chosen) < maxTurn; e = e.Next() {
		w := e.Value.(*Waiter)
		comes := w.comes == q
		switch {
		case comes:
		case slices.Contains(q.refused, w.Quorum):
			continue
		case w.busy && len(chosen) == 0:
			w.parked = append(w.parked, q)
			q.turning = true
			return nil
		case w.busy:
			return chosen
		}
		most := min(credit, w.wants())
		chosen = append(chosen, &Attempt{Waiter: w, Key: w.keyOf(q), First: comes, Most: most})
		credit -= most
	}
	return chosen
}

// group is clients that wait one behind the other.
type group struct {
	age     time.Duration // for how long the first of them has waited
	clients int64
	each    int64 // how many elements each of them wants
}

// state is a queue at one moment, as the key's coordinator is told of it.
type state struct {
	at   uint64  // which of two states is the later
	line []group // longest first; nobody waits when it is empty
}

// maxLine bounds the groups that are told: the first clients are one each, the rest is one together.
const maxLine = 8

// line is the clients that wait.
func (q *queue) line(now time.Time) (line []group) {
	for e := q.waiters.Front(); e != nil; e = e.Next() {
		w := e.Value.(*Waiter)
		if len(line) == maxLine-1 {
			return append(line, group{now.Sub(w.began), int64(q.waiters.Len() - len(line)), 1})
		}
		line = append(line, group{now.Sub(w.began), 1, int64(w.wants())})
	}
	return line
}

// told reports whether the coordinator is told when clients come and go. Of a long queue it learns soon enough.
func (q *queue) told() bool { return !q.key.shared() && q.waiters.Len() < maxLine }

// answer is what became of an offer.
type answer struct {
	took int // how many clients have taken something
	state
}

// end ends a round.
func (q *queue) end(s state) (offers []func(answer), a answer) {
	a = answer{q.took, s}
	offers = q.offers
	q.offers, q.refused, q.credit, q.took = nil, nil, 0, 0
	return offers, a
}
