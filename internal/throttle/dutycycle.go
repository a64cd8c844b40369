package throttle

import (
	"context"
	"time"
)

// DutyCycle limits the share of time that background work takes: the work rests in proportion to how long it ran.
// Work takes longer on busy processors, and so does the rest, which leaves more time to clients when they need it.
type DutyCycle struct {
	// RestRatio is the time of rest per time of work: with 1, the work runs half of the time.
	RestRatio int
	// MaxRest caps one rest; 0 is no cap.
	MaxRest time.Duration
	// Uncontended is the longest that a piece of work takes on idle processors. A piece that is done within it earns
	// only half the rest.
	Uncontended time.Duration
}

// RestAfter is how long to rest after a piece of work.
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

// Worker keeps the loop of one goroutine to a duty cycle. A nil Worker never rests.
type Worker struct {
	cycle DutyCycle
	began time.Time     // of the current piece of work
	owed  time.Duration // rest that is earned and not yet taken
}

// Start returns a Worker whose first piece of work begins with the call.
func (c DutyCycle) Start() *Worker { return &Worker{cycle: c, began: time.Now()} }

// Yield is called between two pieces of work. Short rests add up until they are worth a sleep, which ends early when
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
