//go:build linux

package main

import (
	"fmt"
	"io"
	"runtime/pprof"
	"time"
)

// watchdogTimeout is longer than any phase of a run may take.
const watchdogTimeout = 2*recoveryTimeout + time.Minute

// watchdog prints all goroutines and returns true if the run makes no progress for watchdogTimeout. It returns false
// when the run ends. It takes no lock, since the run may be stuck on one.
func (w *harness) watchdog(out io.Writer) bool {
	steps, since := w.steps.Load(), time.Now()
	for time.Since(since) < watchdogTimeout {
		if w.sleep(time.Second) != nil {
			return false
		}
		if now := w.steps.Load(); now != steps {
			steps, since = now, time.Now()
		}
	}
	fmt.Fprintf(out, "chaos: no progress for %s\n", watchdogTimeout)
	_ = pprof.Lookup("goroutine").WriteTo(out, 1) // there is nowhere else to report an error
	return true
}
