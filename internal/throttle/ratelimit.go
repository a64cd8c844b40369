// Package throttle limits work: by bytes per second with a RateLimiter, by its share of time with a DutyCycle, or by
// how much is in flight with a Window or a ConnLimit. CPUTimes shows how busy the process is.
package throttle

import (
	"context"
	"sync"
	"time"
)

// RateLimiter keeps work below a rate. The cost of a step is known only afterwards and has no upper bound, so callers
// Spend after a step and Wait before the next. It is safe for concurrent use.
type RateLimiter struct {
	// Rate returns the rate in bytes per second; 0 pauses all callers.
	Rate func() int64

	mu   sync.Mutex // guards free
	free time.Time  // when all that was spent is paid for
}

const (
	// pausedPoll is how often a paused caller checks the rate.
	pausedPoll = 500 * time.Millisecond
	// maxCatchUp is the longest delay that later steps may make up for. Timers fire late, so steps of a few
	// milliseconds would otherwise stay far below the rate.
	maxCatchUp = 50 * time.Millisecond
)

// Spend records n bytes used, charged at the current rate.
func (p *RateLimiter) Spend(n int) {
	rate := p.Rate()
	if rate <= 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.free) > maxCatchUp {
		p.free = now
	}
	p.free = p.free.Add(time.Duration(float64(n) / float64(rate) * float64(time.Second)))
}

// Owed returns the time until the bytes spent are paid for. It is negative afterwards.
func (p *RateLimiter) Owed() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Until(p.free)
}

// Wait blocks until the bytes spent are paid for and the rate is not 0. It returns ctx's error if ctx ends first.
func (p *RateLimiter) Wait(ctx context.Context) error {
	for {
		owed := p.Owed()
		if p.Rate() <= 0 {
			owed = pausedPoll
		}
		if owed <= 0 {
			return ctx.Err()
		}
		if err := Sleep(ctx, min(owed, time.Second)); err != nil {
			return err
		}
	}
}

// Sleep sleeps for d. It returns ctx's error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
