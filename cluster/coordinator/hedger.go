package coordinator

import (
	"sync"
	"time"
)

// hedger wakes batches whose responses are overdue. All wait for about the same time, so one timer and a queue serve
// them all. A timer per batch would add about a tenth to the cost of a read.
type hedger struct {
	mu      sync.Mutex // guards the three below
	waiting []hedge    // roughly by time: a batch may be woken late by the difference of two delays
	timer   *time.Timer
	armed   bool
}

type hedge struct {
	b  *batch // nil if cancelled
	at time.Time
}

// add schedules b.hedge after a delay. It takes a reference.
func (h *hedger) add(b *batch, after time.Duration) {
	b.refs.Add(1)
	h.mu.Lock()
	defer h.mu.Unlock()
	b.hedges++
	h.waiting = append(h.waiting, hedge{b, time.Now().Add(after)})
	if !h.armed {
		h.arm(after)
	}
}

// forget drops the hedger's references to a batch that no longer waits, so that it is reused while still in the CPU
// cache. The caller must hold a reference.
func (h *hedger) forget(b *batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := len(h.waiting) - 1; b.hedges > 0; i-- {
		if h.waiting[i].b == b {
			h.waiting[i].b = nil
			b.hedges--
			b.refs.Add(-1)
		}
	}
}

// arm sets the timer. mu must be held.
func (h *hedger) arm(after time.Duration) {
	h.armed = true
	if h.timer == nil {
		h.timer = time.AfterFunc(after, h.wake)
	} else {
		h.timer.Reset(after)
	}
}

// wake hedges the batches whose time has come.
func (h *hedger) wake() {
	for _, b := range h.due() {
		b.c.running.do(func() {
			if again := b.hedge(); again > 0 {
				h.add(b, again)
			}
		})
		b.release()
	}
}

func (h *hedger) due() []*batch {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	var due []*batch
	n := 0
	for ; n < len(h.waiting) && (h.waiting[n].b == nil || !h.waiting[n].at.After(now)); n++ {
		if b := h.waiting[n].b; b != nil {
			b.hedges--
			due = append(due, b)
		}
	}
	rest := copy(h.waiting, h.waiting[n:])
	clear(h.waiting[rest:])
	h.waiting = h.waiting[:rest]
	h.armed = rest > 0
	if h.armed {
		h.arm(h.waiting[0].at.Sub(now))
	}
	return due
}
