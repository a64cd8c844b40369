package server

import (
	"runtime"
	"runtime/debug"
	"time"

	"github.com/kindredkv/kindred/engine"
)

const (
	releaseInterval = 250 * time.Millisecond
	// An idle process, which allocates less than idleBytes in two intervals, returns at least minIdleFree at a time.
	idleBytes, minIdleFree = 1 << 20, 8 << 20
	// minGaps is the least memory that is worth defragmenting. Short-lived objects leave about busyGaps more.
	minGaps, busyGaps = 2 << 20, 6 << 20
)

// releaseLoop returns unused memory to the OS. By itself the runtime retains the headroom of the collector until the
// next collection, and gaps for good.
func (h *heap) releaseLoop(store *engine.Store) {
	var c heapRelease
	var allocated [2]uint64 // at the latest samples
	for h.sleep(releaseInterval) {
		now := readHeap()
		if idle := now.allocated-allocated[0] < idleBytes; c.observe(now, idle, h.limit.Load()) {
			collect := runtime.GC
			if idle {
				collect = debug.FreeOSMemory
			}
			h.defragment(store, collect)
			now = readHeap()
			c = heapRelease{allocated: now.allocated, residue: now.gaps}
		}
		h.wasted.Store(max(0, c.residue-now.usualGaps()-busyGaps))
		allocated = [2]uint64{allocated[1], now.allocated}
	}
}

// defragment runs passes while they close gaps, in half of the time. Each allocates up to the collector's headroom.
func (h *heap) defragment(store *engine.Store, collect func()) {
	collect()
	for before := readHeap(); before.gaps > before.usualGaps(); {
		began := time.Now()
		if moved := store.Defragment(max(minHeadroom/2, before.live/12)); moved > 0 {
			collect()
		}
		after := readHeap()
		if !h.sleep(time.Since(began)) || before.gaps-after.gaps < after.usualGaps()/2 {
			return
		}
		before = after
	}
}

func (f heapStats) usualGaps() int64 { return max(minGaps, f.live/32) }

// heapRelease is the state of the heap when memory was last returned.
type heapRelease struct {
	allocated uint64
	residue   int64 // the gaps that it could not close, and that have not been filled since
}

// observe takes a sample and reports whether to return memory again. A busy heap has gaps of up to its headroom, and
// fills them before the next collection, so within its limit it may have twice that.
func (c *heapRelease) observe(now heapStats, idle bool, limit int64) bool {
	c.residue = min(c.residue, now.gaps)
	switch gaps := now.gaps - c.residue; {
	case idle && now.used-now.live > minIdleFree && now.allocated-c.allocated > uint64(max(minIdleFree, now.live/16)):
		return true
	case idle:
		return gaps > now.usualGaps()
	case limit > 0 && now.used > limitFor(limit, now.live):
		return gaps > max(now.usualGaps(), minGaps+busyGaps)
	default:
		return gaps > 2*max(minHeadroom, now.live/12)
	}
}
