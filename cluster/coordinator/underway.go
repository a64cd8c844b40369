package coordinator

import (
	"sync"
	"sync/atomic"
)

// Underway counts writes that are under way at a node, so that somebody can wait for all that have begun. Those that
// begin later hold nobody up: they are counted apart.
type Underway struct {
	phase atomic.Uint32
	count [2]atomic.Int64 // by phase

	mu            sync.Mutex // guards the rest
	waiting, next []func()   // for the end of the other phase, and of this one
}

// Begin notes that something begins. End is to be given what it returns.
func (u *Underway) Begin() (phase uint32) {
	phase = u.phase.Load() & 1
	u.count[phase].Add(1)
	return phase
}

// End notes that it is over.
func (u *Underway) End(phase uint32) {
	if u.count[phase].Add(-1) == 0 && u.phase.Load()&1 != phase {
		u.look()
	}
}

// Over has done called when all is over that has begun.
func (u *Underway) Over(done func()) {
	u.mu.Lock()
	u.next = append(u.next, done)
	u.mu.Unlock()
	u.look()
}

// look calls those whose phase is over, and begins the next when somebody waits for the present one.
func (u *Underway) look() {
	var over []func()
	u.mu.Lock()
	for u.count[(u.phase.Load()+1)&1].Load() == 0 {
		over = append(over, u.waiting...)
		u.waiting, u.next = u.next, nil
		if len(u.waiting) == 0 {
			break
		}
		u.phase.Add(1)
	}
	u.mu.Unlock()
	for _, done := range over {
		done()
	}
}
