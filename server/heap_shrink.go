package server

import (
	"runtime/debug"
	"time"
)

const shrinkInterval = 100 * time.Millisecond

// followData paces the collector, and returns memory to the system when the store has lost most of its data, as by
// FLUSHALL. The runtime would keep it until the next collection, which is far off in a process that has become idle.
func (h *heap) followData(data func() int64) {
	ticker := time.NewTicker(shrinkInterval)
	defer ticker.Stop()
	var s shrinking
	for {
		select {
		case <-h.stop:
			return
		case <-ticker.C:
		}
		h.pace(data())
		if s.observe(data()) {
			debug.FreeOSMemory()
		}
	}
}

// shrinking decides when to return memory, from one sample of the size of the data in each shrinkInterval.
type shrinking struct {
	peak  int64 // since the data last shrank
	since int   // samples since then, counted from 1; 0 when memory is not being returned
}

// shrinkSamples is for how many samples memory is returned, at doubling intervals, because a running checkpoint or
// snapshot may still refer to the data.
const shrinkSamples = 64

// observe takes a sample and reports whether to return memory.
func (s *shrinking) observe(data int64) bool {
	s.peak = max(s.peak, data)
	switch {
	case data < s.peak/2 && s.peak-data >= worthFreeing:
		s.peak, s.since = data, 1
	case s.since == 0 || s.since == shrinkSamples:
		s.since = 0
		return false
	default:
		s.since++
	}
	return s.since&(s.since-1) == 0
}
