package throttle

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testLease = time.Second

// queue is a Window of 10 that records the order in which work starts.
type queue struct {
	*Window
	t       *testing.T
	started chan string
}

func withQueue(t *testing.T, test func(queue)) {
	synctest.Test(t, func(t *testing.T) {
		test(queue{NewWindow(func() int { return 10 }, testLease, 0), t, make(chan string, 10)})
	})
}

func (q queue) enter(name string, cost int) *Ticket {
	ticket := &Ticket{Admitted: func() { q.started <- name }}
	if q.Enter(ticket, cost) {
		ticket.Admitted()
	}
	return ticket
}

// want checks what has started since its last call.
func (q queue) want(names ...string) {
	q.t.Helper()
	synctest.Wait()
	var got []string
	for len(q.started) > 0 {
		got = append(got, <-q.started)
	}
	if !slices.Equal(got, names) {
		q.t.Errorf("started %v, want %v", got, names)
	}
}

func TestWindowAdmitsInOrder(t *testing.T) {
	withQueue(t, func(q queue) {
		huge, a := q.enter("huge", 1000), q.enter("a", 1)
		a.Add(4)
		q.enter("b", 5)
		q.enter("c", 1)
		q.enter("d", 1)
		q.want("huge", "a")
		a.Leave()
		a.Leave()
		q.want("b")
		huge.Leave()
		q.want("c", "d")
	})
}

func TestStuckWorkStopsCounting(t *testing.T) {
	withQueue(t, func(q queue) {
		a, b := q.enter("a", 5), q.enter("b", 5)
		c := q.enter("c", 5)
		q.enter("d", 5)
		q.enter("e", 5)
		time.Sleep(testLease) // fake time
		q.want("a", "b")
		time.Sleep(testLease) // fake time
		q.want("c", "d")
		a.Leave()
		b.Leave()
		q.want()
		c.Leave()
		q.want("e")
	})
}

// Work of any cost and duration, also none, all runs, and none starts while the window is full.
func TestWindowBoundsRandomWork(t *testing.T) {
	withQueue(t, func(q queue) {
		var running atomic.Int64
		var all sync.WaitGroup
		rng := rand.New(rand.NewPCG(1, 2))
		for range 5000 {
			ticket, cost, lasts := &Ticket{}, 1+rng.Int64N(5), rng.IntN(maxStarts) == 0
			end := func() {
				running.Add(-cost)
				ticket.Leave()
				all.Done()
			}
			ticket.Admitted = func() {
				if total := running.Add(cost); total >= 10+5 {
					q.t.Errorf("a cost of %d is in flight", total)
				}
				if lasts {
					time.AfterFunc(testLease/3, end)
				} else {
					end()
				}
			}
			all.Add(1)
			if q.Enter(ticket, int(cost)) {
				ticket.Admitted()
			}
		}
		all.Wait()
		q.enter("a", 5)
		q.enter("b", 4)
		q.enter("c", 1)
		q.want("a", "b", "c")
	})
}

func TestOptionalWorkNeedsRoom(t *testing.T) {
	withQueue(t, func(q queue) {
		a, b := q.enter("a", 1), q.enter("b", 1)
		if !a.Grow(4) || a.Grow(1) {
			t.Error("work does not grow to exactly half of the window")
		}
		q.enter("c", 4)
		if b.Grow(1) {
			t.Error("work grows in a full window")
		}
	})
}
