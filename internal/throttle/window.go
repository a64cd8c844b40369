package throttle

import (
	"sync"
	"time"
)

// Window limits the total cost of the work in flight. Further work waits in order of arrival, without a goroutine.
//
// Work is admitted while the total is below the size, and counts for at most half of it, so one large item neither
// starves nor shuts out the rest. Work that is stuck stops counting once others have waited for one to two leases.
type Window struct {
	limit func() int
	lease time.Duration

	mu       sync.Mutex // guards the fields below
	control  congestion
	peak     int    // of the total in this epoch
	epoch    uint64 // advances once per lease while anybody waits, or the size is not the initial one
	used     [2]int // by the work of this epoch and the one before, indexed by parity
	waiting  []*Ticket
	draining bool // somebody is starting the waiting work
	ticking  bool // a call of tick is scheduled
}

// NewWindow returns a Window whose limit may change at any time. With a target latency its size adapts up to that
// limit; with 0 it equals the limit.
func NewWindow(limit func() int, lease, target time.Duration) *Window {
	return &Window{limit: limit, lease: lease, control: newCongestion(target)}
}

// Ticket is one item's place in a Window. It can be used again after Leave.
type Ticket struct {
	// Admitted is called when a wait has ended. It must not block.
	Admitted func()

	window  *Window
	cost    int
	epoch   uint64
	started time.Time // zero if it did not wait
}

// Enter reports whether the work may start now. Otherwise t.Admitted is called later.
func (w *Window) Enter(t *Ticket, cost int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	t.window, t.cost, t.started = w, cost, time.Time{}
	if len(w.waiting) == 0 && w.hasRoom() {
		w.admit(t)
		return true
	}
	w.waiting = append(w.waiting, t)
	w.schedule()
	return false
}

// Add raises the cost of admitted work. Like Leave, it does nothing if the ticket is in no window.
func (t *Ticket) Add(cost int) {
	if w := t.window; w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.recount(t, w.capped(t.cost+cost))
	}
}

// Grow is Add for optional work. It reports false, and does nothing, if the window is full or the work has its half.
func (t *Ticket) Grow(cost int) bool {
	w := t.window
	if w == nil {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if cost += t.cost; !w.hasRoom() || w.capped(cost) < cost {
		return false
	}
	w.recount(t, cost)
	return true
}

// Leave ends admitted work. It may start waiting work on the caller's goroutine.
func (t *Ticket) Leave() {
	if w := t.window; w != nil {
		t.window = nil
		w.mu.Lock()
		defer w.mu.Unlock()
		if !t.started.IsZero() {
			w.control.observe(time.Since(t.started), t.cost, w.limit())
			w.schedule()
		}
		w.recount(t, 0)
		w.drain()
	}
}

func (w *Window) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.waiting) == 0 {
		w.control.relax(w.peak, w.limit())
	}
	w.epoch++
	w.used[w.epoch%2], w.peak, w.ticking = 0, 0, false
	w.drain()
	w.schedule()
}

// The remaining methods need mu.

func (w *Window) size() int           { return w.control.size(w.limit()) }
func (w *Window) hasRoom() bool       { return w.used[0]+w.used[1] < w.size() }
func (w *Window) capped(cost int) int { return min(cost, max(1, w.size()/2)) }

func (w *Window) admit(t *Ticket) {
	t.epoch, t.cost = w.epoch, w.capped(t.cost)
	w.used[t.epoch%2] += t.cost
	w.peak = max(w.peak, w.used[0]+w.used[1])
}

func (w *Window) recount(t *Ticket, cost int) {
	if w.epoch-t.epoch < 2 {
		w.used[t.epoch%2] += cost - t.cost
	}
	t.cost = cost
}

func (w *Window) schedule() {
	if !w.ticking && (len(w.waiting) > 0 || !w.control.relaxed()) {
		w.ticking = true
		time.AfterFunc(w.lease, w.tick)
	}
}

// maxStarts limits the work that one caller starts for others. Work that ends at once could keep it busy forever.
const maxStarts = 64

// drain starts waiting work while there is room. It releases mu meanwhile.
func (w *Window) drain() {
	for starts := 0; !w.draining && len(w.waiting) > 0 && w.hasRoom(); starts++ {
		if starts == maxStarts {
			go func() {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.drain()
			}()
			return
		}
		t := w.waiting[0]
		w.waiting[0], w.waiting = nil, w.waiting[1:]
		w.admit(t)
		w.draining, t.started = true, time.Now()
		w.mu.Unlock()
		t.Admitted()
		w.mu.Lock()
		w.draining = false
	}
}
