package throttle

import "time"

// Backoff spaces the attempts at something that keeps failing. The pause doubles from Min to Max, so a short failure
// causes a short delay. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	pause time.Duration // after the latest failure; 0 after a success
	until time.Time
	err   error
}

// Record notes the outcome of an attempt, and returns the pause before the next.
func (b *Backoff) Record(err error) time.Duration {
	b.pause = max(b.Min, min(2*b.pause, b.Max))
	if err == nil {
		b.pause = 0
	}
	b.until, b.err = time.Now().Add(b.pause), err
	return b.pause
}

// Reset ends the pause, and forgets the failures.
func (b *Backoff) Reset() { b.Record(nil) }

// Left returns what remains of the pause.
func (b *Backoff) Left() time.Duration { return max(0, time.Until(b.until)) }

// Err returns the error of the latest attempt until its pause is over, and then nil.
func (b *Backoff) Err() error {
	if b.Left() > 0 {
		return b.err
	}
	return nil
}
