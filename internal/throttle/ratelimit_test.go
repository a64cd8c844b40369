package throttle

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestRateLimiter spends, pauses and stops. Its clock is that of a synctest bubble.
func TestRateLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rate atomic.Int64
		rate.Store(100)
		p := RateLimiter{Rate: rate.Load}
		took := func() time.Duration {
			began := time.Now()
			if err := p.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			return time.Since(began)
		}
		if d := took(); d != 0 {
			t.Errorf("who has spent nothing waits %s", d)
		}
		p.Spend(150)
		p.Spend(150)
		if d := took(); d != 3*time.Second {
			t.Errorf("300 bytes at 100 a second are paid for in %s", d)
		}
		rate.Store(1000)
		steps := time.Now()
		for range 100 { // of 10 ms each, and one late
			p.Spend(10)
			took()
			time.Sleep(time.Millisecond) // of the bubble's fake clock
		}
		if d := time.Since(steps); d > 1010*time.Millisecond {
			t.Errorf("1000 bytes at 1000 a second take %s when each step is late", d)
		}
		time.Sleep(time.Minute) // of the bubble's fake clock
		p.Spend(1000)
		if d := took(); d != time.Second {
			t.Errorf("after a rest 1000 bytes at 1000 a second are paid for in %s", d)
		}
		rate.Store(0)
		p.Spend(1 << 40) // by a caller that is paused: not paid for
		time.AfterFunc(10*time.Second, func() { rate.Store(100) })
		if d := took(); d < 10*time.Second || d > 10*time.Second+pausedPoll {
			t.Errorf("a pause of 10 s takes %s", d)
		}
		ctx, cancel := context.WithCancel(t.Context())
		p.Spend(1000)
		time.AfterFunc(time.Second, cancel)
		if err := p.Wait(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("after cancel: %v", err)
		}
	})
}
