package throttle

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStints(t *testing.T) {
	const micro = time.Microsecond
	for name, c := range map[string]struct {
		begin       func() *Stints
		work, rests []time.Duration
	}{
		"small pieces add up":     {BeginStints, []time.Duration{600 * micro, 600 * micro, 600 * micro}, []time.Duration{0, 1200 * micro, 0}},
		"a slow piece rests long": {BeginStints, []time.Duration{5000 * micro, time.Second}, []time.Duration{5000 * micro, 20_000 * micro}},
		"urgent work never rests": {func() *Stints { return nil }, []time.Duration{time.Second}, []time.Duration{0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.begin()
				for i, work := range c.work {
					time.Sleep(work) // of the bubble's fake clock
					began := time.Now()
					if s.Step(t.Context()); time.Since(began) != c.rests[i] {
						t.Errorf("step %d rests for %s, want %s", i, time.Since(began), c.rests[i])
					}
				}
			})
		})
	}
}
