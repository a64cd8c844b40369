//go:build linux

package main

import (
	"fmt"
	"io"
	"runtime/pprof"
	"time"
)

// standstill is longer than any step of a run may take.
const standstill = 2*patience + time.Minute

// standsStill returns true when the run has begun no step for too long, and tells where its goroutines are. It returns false when the
// run is ended. It takes no lock, for a lock may be what the run waits for.
func (w *world) standsStill(out io.Writer) bool {
	steps, since := w.steps.Load(), time.Now()
	for time.Since(since) < standstill {
		if w.sleep(time.Second) != nil {
			return false
		}
		if now := w.steps.Load(); now != steps {
			steps, since = now, time.Now()
		}
	}
	fmt.Fprintf(out, "chaos: the run has stood still for %s\n", standstill)
	_ = pprof.Lookup("goroutine").WriteTo(out, 1) // there is no other place to tell of an error
	return true
}
