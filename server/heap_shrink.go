package server

import (
	"runtime/debug"
	"time"

	"github.com/kindredkv/kindred/engine"
)

const shrinkInterval = 100 * time.Millisecond

// followData paces the collector and sizes the cache. It also returns memory when the store has lost most of its data,
// as by FLUSHALL. The runtime would keep that until the next collection, which is far off in an idle process.
func (h *heap) followData(store *engine.Store, fit func(other int64)) {
	var s shrinking
	var rest remainder
	for h.sleep(shrinkInterval) {
		live, data := readHeap().live, store.DataInMemory()
		h.pace(live, data)
		fit(rest.observe(live, data) + h.wasted.Load())
		if s.observe(data) {
			debug.FreeOSMemory()
		}
	}
}

// remainder estimates the part of the live heap that is not the store's data.
type remainder struct {
	live, bytes int64 // as of the last collection
	data        int64 // the peak since then
}

// observe takes a sample and returns the estimate. A collection may count data that was freed while it ran. The peak is
// subtracted, or each eviction would call for another.
func (r *remainder) observe(live, data int64) int64 {
	r.data = max(r.data, data)
	if live != r.live {
		*r = remainder{live: live, bytes: live - r.data, data: data}
	}
	return r.bytes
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
