package coordinator

import (
	"sync"
	"sync/atomic"
)

// maxPhases bounds the phases that have operations. Further callers of AfterCurrent share the last one.
const maxPhases = 64

// InFlight counts operations in progress, so that a caller can wait for those that have already begun. Each caller ends
// a phase. Later operations do not delay it, and so may themselves wait for it.
type InFlight struct {
	phase atomic.Uint32
	count [maxPhases]atomic.Int64 // by phase

	mu      sync.Mutex          // guards the fields below, and changes of phase
	oldest  uint32              // all earlier phases have drained
	waiting [maxPhases][]func() // callbacks, by phase
}

// Begin counts an operation. Its result must be passed to End.
func (u *InFlight) Begin() (phase uint32) {
	for {
		phase = u.phase.Load()
		u.count[phase%maxPhases].Add(1)
		if u.phase.Load() == phase {
			return phase
		}
		u.End(phase) // it may have drained meanwhile
	}
}

// End ends an operation.
func (u *InFlight) End(phase uint32) {
	if u.count[phase%maxPhases].Add(-1) == 0 && u.phase.Load() != phase {
		u.advance()
	}
}

// AfterCurrent calls done when all operations that have already begun have ended.
func (u *InFlight) AfterCurrent(done func()) {
	u.mu.Lock()
	waiting := &u.waiting[u.phase.Load()%maxPhases]
	*waiting = append(*waiting, done)
	u.mu.Unlock()
	u.advance()
}

// advance ends the current phase if callbacks wait for it, and runs those of drained phases.
func (u *InFlight) advance() {
	var over []func()
	u.mu.Lock()
	for {
		current, oldest := u.phase.Load(), u.oldest%maxPhases
		if u.waiting[current%maxPhases] != nil && current-u.oldest < maxPhases-1 {
			current = u.phase.Add(1)
		}
		if u.oldest == current || u.count[oldest].Load() > 0 {
			break
		}
		over, u.waiting[oldest] = append(over, u.waiting[oldest]...), nil
		u.oldest++
	}
	u.mu.Unlock()
	for _, done := range over {
		done()
	}
}
