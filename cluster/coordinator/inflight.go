package coordinator

import (
	"sync"
	"sync/atomic"
)

// InFlight counts operations in progress, so that a caller can wait for those that have already begun. Later operations
// are counted in the other of two phases and do not delay it.
type InFlight struct {
	phase atomic.Uint32
	count [2]atomic.Int64 // by phase

	mu            sync.Mutex // guards the fields below
	waiting, next []func()   // callbacks for the end of the previous phase, and of the current one
}

// Begin counts an operation. Its result must be passed to End.
func (u *InFlight) Begin() (phase uint32) {
	phase = u.phase.Load() & 1
	u.count[phase].Add(1)
	return phase
}

// End ends an operation.
func (u *InFlight) End(phase uint32) {
	if u.count[phase].Add(-1) == 0 && u.phase.Load()&1 != phase {
		u.advance()
	}
}

// AfterCurrent calls done when all operations that have already begun have ended.
func (u *InFlight) AfterCurrent(done func()) {
	u.mu.Lock()
	u.next = append(u.next, done)
	u.mu.Unlock()
	u.advance()
}

// advance runs the callbacks of a drained phase, and starts a new phase if callbacks wait for the current one.
func (u *InFlight) advance() {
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
