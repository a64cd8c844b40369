package command

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/blocking"
	"github.com/kindredkv/kindred/engine/object"
)

// waiting are the clients of the node that wait, by their numbers.
type waiting struct {
	mu      sync.Mutex // guards clients
	clients map[uint64]Waiter
}

// Waiter is a client that waits.
type Waiter interface {
	// end has it wait no longer.
	End(why WaitEnd)
	// Timed reports whether its time is bounded.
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

// End ends a client's waiting. It reports false when it does not.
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

// Timed is how many wait for a bounded time.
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

// BeginWait has the client count as blocked until EndWait: CLIENT UNBLOCK can end w, and MONITOR shows the command.
// copied is the size of the batch's copy.
func (r *Request) BeginWait(w Waiter, copied int) {
	s := r.Session
	r.waited, r.shown = true, true
	r.Handler.Waiting.add(s.ID, w)
	s.Ran(&r.spec.fullName)
	r.Handler.Show(s, r.spec, r.Args)
	s.BeginWait(copied)
}

// EndWait ends what BeginWait has begun.
func (r *Request) EndWait() {
	r.Handler.Waiting.remove(r.Session.ID)
	r.Session.EndWait()
}

// Await is for commands with MayWait and the flag Blocking: it waits until try, which makes an attempt and reports
// whether that has made the reply, has reported true. It calls try once before it waits, and again whenever one of the
// keys, which are to be of a type that one client does not take away from others, has changed. One call is made at a
// time, and none after Await has returned; those of clients that are inOrder follow each other in the order in which
// these came. Where the client waits no longer, after a timeout of more than 0 or for another reason, Await makes the
// reply itself.
//
// In a step nobody waits: where the first attempt finds nothing the reply is null.
func (r *Request) Await(kind object.Kind, keys [][]byte, timeout time.Duration, inOrder bool, try func() bool) {
	r.AwaitOrPoll(kind, keys, timeout, 0, inOrder, try)
}

// AwaitOrPoll is Await that also calls try at an interval, unless that is 0, for what time alone makes available.
func (r *Request) AwaitOrPoll(
	kind object.Kind, keys [][]byte, timeout, poll time.Duration, inOrder bool, try func() bool,
) {
	if r.Step != nil {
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
		h: r.Handler, r: r, timeout: timeout, inOrder: inOrder, tries: make(chan func(settled bool), 1),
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

// attempt calls try unless the client has its reply or is held back, and reports whether it has its reply.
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

// awaiting is a client that waits in Await, on its goroutine.
type awaiting struct {
	h       *Handler
	r       *Request // until Await has returned; then it may be another command's
	waiter  blocking.Waiter
	timeout time.Duration
	inOrder bool
	first   bool // the present attempt is that before the waiting
	replied bool // an attempt has made the reply
	began   time.Time
	tries   chan func(settled bool) // attempts to be made; at most one
	done    chan bool

	waits bool
	timer *time.Timer
	unctx func() bool

	mu     sync.Mutex // guards ending
	ending WaitEnd
}

// Try is watch.Client's.
func (a *awaiting) Try(attempts []*blocking.Attempt, done func()) {
	t := &trial{done: done}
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
		c.tries <- func(settled bool) {
			if settled {
				attempt.Outcome = blocking.Settled
			}
			t.ended()
		}
	}
	t.inOrder(ordered)
	t.ended()
}

// inOrder makes attempts one after the other.
func (t *trial) inOrder(attempts []*blocking.Attempt) {
	if len(attempts) == 0 {
		return
	}
	attempts[0].Waiter.Client.(*awaiting).tries <- func(settled bool) {
		if settled {
			attempts[0].Outcome = blocking.Settled
		}
		t.inOrder(attempts[1:])
		t.ended()
	}
}

// Waiting is watch.Client's.
func (a *awaiting) Waiting() {
	a.waits = true
	a.r.BeginWait(a, a.r.copied)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unctx = context.AfterFunc(a.r.Ctx, func() { a.End(EndedByHangUp) })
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

// Done is watch.Client's.
func (a *awaiting) Done(left bool) { a.done <- left }

// finish ends the waiting, on the client's goroutine.
func (a *awaiting) finish(left bool) {
	s := a.r.Session
	if a.waits {
		a.unctx()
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

// trial is attempts that are made together.
type trial struct {
	open atomic.Int32
	done func()
}

func (t *trial) ended() {
	if t.open.Add(-1) == 0 {
		t.done()
	}
}

// WaitRetry is how long WAIT leaves nodes alone that did not answer, and how long its client does not yet count as
// waiting.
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
