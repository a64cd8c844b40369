//go:build linux

package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchdogReportsStuckRun(t *testing.T) {
	for name, c := range map[string]struct {
		step time.Duration
		want bool
	}{
		"steps that take all their time": {recoveryTimeout, false},
		"a step without an end":          {time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, stop := context.WithTimeout(t.Context(), time.Hour)
				defer stop()
				w := &harness{ctx: ctx}
				w.mu.Lock()
				defer w.mu.Unlock()
				go func() {
					for w.sleep(c.step) == nil {
						w.steps.Add(1)
					}
				}()
				var out strings.Builder
				got := w.watchdog(&out)
				if got != c.want || strings.Contains(out.String(), "goroutine profile") != c.want {
					t.Errorf("stands still: %v, want %v; it says %q", got, c.want, out.String())
				}
			})
		})
	}
}
