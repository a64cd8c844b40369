package coordinator

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestHedgerForgets checks that a batch that no longer waits is released at once, and that the others stay queued.
func TestHedgerForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h hedger
		done, late := &batch{}, &batch{}
		for _, b := range []*batch{done, late, done} {
			h.add(b, time.Second)
		}
		h.timer.Stop() // the test wakes them
		h.forget(done)
		h.forget(done)
		if done.refs.Load() != 0 || late.refs.Load() != 1 {
			t.Fatalf("%d and %d references, want 0 and 1", done.refs.Load(), late.refs.Load())
		}
		if due := h.due(); len(due) > 0 {
			t.Fatalf("%d batches are due before their time", len(due))
		}
		h.timer.Stop()
		time.Sleep(time.Second) // of the bubble's fake clock
		if due := h.due(); !slices.Equal(due, []*batch{late}) || len(h.waiting) > 0 {
			t.Fatalf("%d batches are due and %d wait, want the late one and none", len(due), len(h.waiting))
		}
		h.forget(late)
		if late.refs.Load() != 1 {
			t.Errorf("a batch that is being woken has %d references, want 1", late.refs.Load())
		}
	})
}
