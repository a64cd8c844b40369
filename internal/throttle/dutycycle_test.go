package throttle

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRestAfter(t *testing.T) {
	for _, c := range []struct {
		cycle        DutyCycle
		worked, want time.Duration
	}{
		{DutyCycle{RestRatio: 1}, time.Hour, time.Hour},
		{DutyCycle{RestRatio: 20, MaxRest: time.Minute}, time.Second, 20 * time.Second},
		{DutyCycle{RestRatio: 20, MaxRest: time.Minute}, 4 * time.Second, time.Minute},
		{DutyCycle{RestRatio: 1, Uncontended: 4}, 4, 2},
		{DutyCycle{RestRatio: 1, Uncontended: 4}, 5, 5},
	} {
		if got := c.cycle.RestAfter(c.worked); got != c.want {
			t.Errorf("%+v rests %s after %s, want %s", c.cycle, got, c.worked, c.want)
		}
	}
}

func TestWorker(t *testing.T) {
	half := DutyCycle{RestRatio: 1, MaxRest: 20 * time.Millisecond}
	const micro = time.Microsecond
	for name, c := range map[string]struct {
		begin       func() *Worker
		work, rests []time.Duration
	}{
		"small pieces add up": {half.Start, []time.Duration{600 * micro, 600 * micro, 600 * micro},
			[]time.Duration{0, 1200 * micro, 0}},
		"a slow piece rests long": {half.Start, []time.Duration{5000 * micro, time.Second},
			[]time.Duration{5000 * micro, 20_000 * micro}},
		"urgent work never rests": {func() *Worker { return nil }, []time.Duration{time.Second}, []time.Duration{0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.begin()
				for i, work := range c.work {
					time.Sleep(work) // of the bubble's fake clock
					began := time.Now()
					s.Yield(t.Context())
					if time.Since(began) != c.rests[i] {
						t.Errorf("step %d rests for %s, want %s", i, time.Since(began), c.rests[i])
					}
				}
			})
		})
	}
}
