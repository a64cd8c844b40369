package throttle

import (
	"context"
	"time"
)

// DutyCycle limits the share of time that background work takes: the work pauses in proportion to how long it ran. On
// busy processors the work takes longer, and so does the pause, which leaves more time to clients when they need it.
type DutyCycle struct {
	// RestRatio is the ratio of pause to work: with 1, the work runs half of the time.
	RestRatio int
	// MaxRest caps one pause; 0 means no cap.
	MaxRest time.Duration
	// Uncontended is the longest that a piece of work takes on idle processors. A piece that finishes within it is
	// followed by only half the pause.
	Uncontended time.Duration
}

// RestAfter returns how long to pause after a piece of work.
func (c DutyCycle) RestAfter(worked time.Duration) time.Duration {
	rest := worked * time.Duration(c.RestRatio)
	if worked <= c.Uncontended {
		rest /= 2
	}
	return c.capped(rest)
}

func (c DutyCycle) capped(rest time.Duration) time.Duration {
	if c.MaxRest > 0 {
		return min(rest, c.MaxRest)
	}
	return rest
}

// minRest is about the shortest sleep of an idle Go process.
const minRest = time.Millisecond

// Worker keeps the loop of one goroutine to a duty cycle. A nil Worker never pauses.
type Worker struct {
	cycle DutyCycle
	began time.Time     // of the current piece of work
	owed  time.Duration // pause accumulated but not yet taken
}

// Start returns a Worker whose first piece of work begins with the call.
func (c DutyCycle) Start() *Worker { return &Worker{cycle: c, began: time.Now()} }

// Yield is called between two pieces of work. Short pauses add up until they are worth a sleep, which ends early when
// ctx does.
func (w *Worker) Yield(ctx context.Context) {
	if w == nil {
		return
	}
	now := time.Now()
	w.owed += w.cycle.RestAfter(now.Sub(w.began))
	w.began = now
	if w.owed >= minRest {
		_ = Sleep(ctx, w.cycle.capped(w.owed)) // the caller's loop checks ctx
		w.began, w.owed = time.Now(), 0
	}
}
