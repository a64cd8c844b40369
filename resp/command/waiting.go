package command

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/engine/object"
)

// waiting holds the node's blocked clients by id.
type waiting struct {
	mu      sync.Mutex // guards clients
	clients map[uint64]Waiter
}

// Waiter is a blocked client.
type Waiter interface {
	// End ends the wait.
	End(why WaitEnd)
	// Timed reports whether the wait has a timeout.
	Timed() bool
}

func (w *waiting) add(id uint64, c Waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.clients == nil {
		w.clients = map[uint64]Waiter{}
	}
	w.clients[id] = c
}

func (w *waiting) remove(id uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.clients, id)
}

// End ends a client's wait. It reports false if the client is not blocked.
func (w *waiting) End(id uint64, why WaitEnd) bool {
	w.mu.Lock()
	c := w.clients[id]
	w.mu.Unlock()
	if c == nil {
		return false
	}
	c.End(why)
	return true
}

// Timed returns how many blocked clients have a timeout.
func (w *waiting) Timed() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.clients {
		if c.Timed() {
			n++
		}
	}
	return n
}

// BeginWait marks the client as blocked until EndWait, so that CLIENT UNBLOCK can end w, and shows the command to
// MONITOR. copied is the size of the batch's copy.
func (r *Request) BeginWait(w Waiter, copied int) {
	s := r.Session
	r.waited, r.shown = true, true
	r.Handler.Waiting.add(s.ID, w)
	s.SetLastCommand(&r.spec.fullName)
	r.Handler.Show(s, r.spec, r.Args)
	s.BeginWait(copied)
}

// EndWait undoes BeginWait.
func (r *Request) EndWait() {
	r.Handler.Waiting.remove(r.Session.ID)
	r.Session.EndWait()
}

// Await blocks a command with MayWait and the Blocking flag until try returns true, which means that try has replied.
// It calls try once at the start, and again whenever one of the keys changes. The keys must be of a type that one
// client's read does not take away from others, such as streams.
//
// Calls of try never overlap, and none follows the return of Await. Among clients with inOrder, they are made in
// arrival order. If the wait ends otherwise, such as by a timeout above 0, Await replies itself.
//
// In a transaction it does not block: if the first attempt fails, the reply is null.
func (r *Request) Await(kind object.Kind, keys [][]byte, timeout time.Duration, inOrder bool, try func() bool) {
	r.AwaitOrPoll(kind, keys, timeout, 0, inOrder, try)
}

// AwaitOrPoll is Await that also calls try every poll, unless that is 0, for results that only depend on time.
func (r *Request) AwaitOrPoll(
	kind object.Kind, keys [][]byte, timeout, poll time.Duration, inOrder bool, try func() bool,
) {
	if r.Txn != nil {
		if !try() {
			r.Reply.NullArray()
		}
		return
	}
	if len(keys) > MaxWaitKeys {
		r.Fail(ErrManyKeys)
		return
	}
	a := &awaiting{
		h: r.Handler, r: r, timeout: timeout, inOrder: inOrder, tries: make(chan func(served bool), 1),
		done: make(chan bool, 1),
	}
	a.waiter = blocking.Waiter{Client: a, Quorum: r.Quorum}
	for _, key := range keys {
		a.waiter.Keys = append(a.waiter.Keys,
			blocking.Key{Key: object.Key{DB: r.Session.DB, Name: string(key)}, Kind: kind})
	}
	a.began = r.Handler.Now()
	r.Handler.Cluster.Wait(&a.waiter)
	var polls <-chan time.Time // nil until an attempt has failed
	for {
		select {
		case result := <-a.tries:
			result(a.attempt(try, a.first))
		case <-polls:
			if a.attempt(try, false) {
				r.Handler.Cluster.Leave(&a.waiter)
			}
		case left := <-a.done:
			a.finish(left && !a.replied)
			return
		}
		if poll > 0 {
			polls = time.After(poll)
		}
	}
}

// attempt calls try unless the client is already served or is paused, and reports whether it is served.
func (a *awaiting) attempt(try func() bool, first bool) bool {
	if a.replied {
		return true
	}
	r := a.r
	r.Databases = r.Handler.Cluster.Databases()
	if r.Session.Tracker != nil {
		r.Handler.Tracker.ReadsWithin(r.Session, r.spec, r.Args)
	}
	if first || !r.Handler.IsPaused(r.spec) {
		a.replied = try()
	}
	return a.replied
}

// awaiting is a client blocked in Await, on its own goroutine.
type awaiting struct {
	h       *Handler
	r       *Request // valid until Await returns; then it may be reused
	waiter  blocking.Waiter
	timeout time.Duration
	inOrder bool
	first   bool // the current attempt is the one before blocking
	replied bool // an attempt has replied
	began   time.Time
	tries   chan func(served bool) // the pending attempt, if any
	done    chan bool

	waits        bool
	timer        *time.Timer
	stopCtxWatch func() bool

	mu     sync.Mutex // guards ending
	ending WaitEnd
}

// Try implements blocking.Client.
func (a *awaiting) Try(attempts []*blocking.Attempt, done func()) {
	t := &attemptGroup{done: done}
	t.open.Store(1)
	var ordered []*blocking.Attempt
	for _, attempt := range attempts {
		c := attempt.Waiter.Client.(*awaiting)
		c.first = attempt.First
		t.open.Add(1)
		if c.inOrder {
			ordered = append(ordered, attempt)
			continue
		}
		c.tries <- func(served bool) {
			if served {
				attempt.Outcome = blocking.Completed
			}
			t.ended()
		}
	}
	t.inOrder(ordered)
	t.ended()
}

// inOrder runs attempts sequentially.
func (t *attemptGroup) inOrder(attempts []*blocking.Attempt) {
	if len(attempts) == 0 {
		return
	}
	attempts[0].Waiter.Client.(*awaiting).tries <- func(served bool) {
		if served {
			attempts[0].Outcome = blocking.Completed
		}
		t.inOrder(attempts[1:])
		t.ended()
	}
}

// Waiting implements blocking.Client.
func (a *awaiting) Waiting() {
	a.waits = true
	a.r.BeginWait(a, a.r.copied)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopCtxWatch = context.AfterFunc(a.r.Ctx, func() { a.End(EndedByHangUp) })
	if a.timeout > 0 {
		a.timer = time.AfterFunc(a.timeout-a.h.Now().Sub(a.began), func() { a.End(EndedByTimeout) })
	}
}

func (a *awaiting) Timed() bool { return a.timeout > 0 }

func (a *awaiting) End(why WaitEnd) {
	a.mu.Lock()
	if a.ending == NotEnded {
		a.ending = why
	}
	a.mu.Unlock()
	a.h.Cluster.Leave(&a.waiter)
}

// Done implements blocking.Client.
func (a *awaiting) Done(left bool) { a.done <- left }

// finish ends the wait, on the client's goroutine.
func (a *awaiting) finish(left bool) {
	s := a.r.Session
	if a.waits {
		a.stopCtxWatch()
		if a.timer != nil {
			a.timer.Stop()
		}
		a.r.EndWait()
		if s.Tracker != nil {
			a.h.Tracker.ReadAfterWait(s, a.r.spec, a.r.Args)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.r.Ctx.Err() != nil:
		s.Close = true
	case !left:
	case a.ending == EndedByUnblock:
		a.r.Fail(ErrUnblocked)
	default:
		a.r.Reply.NullArray()
	}
}

// attemptGroup calls done when all of its attempts have ended.
type attemptGroup struct {
	open atomic.Int32
	done func()
}

func (t *attemptGroup) ended() {
	if t.open.Add(-1) == 0 {
		t.done()
	}
}

// WaitRetry is how long WAIT backs off from unresponsive nodes, and how long it runs before its client counts as
// blocked.
const WaitRetry = 100 * time.Millisecond

// Sleep waits, and reports false when ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
