package server

import (
	"os"
	"runtime/debug"
	gometrics "runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/server/config"
)

const (
	// heapOverhead is what the heap may take on top of maxmemory and a sixteenth of it.
	heapOverhead = 12 << 20
	// heapShare is the percentage of the machine's memory that the heap may use when maxmemory is not set.
	heapShare = 70
)

// heapLimit returns the soft memory limit for the Go runtime, or 0 if unknown.
func heapLimit(c *config.Config) int64 {
	if c.MaxMemory > 0 {
		return c.MaxMemory + c.MaxMemory/16 + heapOverhead - outsideHeap(c)
	}
	return totalMemory() / 100 * heapShare
}

// outsideHeap returns the part of maxmemory that Go's runtime cannot count: blocks from malloc, its fragmentation and
// the larger program.
func outsideHeap(c *config.Config) int64 {
	if blocksOnHeap || c.Dir == "" {
		return 0
	}
	return blockCacheBytes(c) + readHeadroom(c)
}

// heap manages the runtime's memory limit and returns unused memory to the OS.
type heap struct {
	limit   atomic.Int64 // from the configuration; 0 with GOMEMLIMIT or if unknown
	wasted  atomic.Int64 // unusual gaps that could not be closed
	set     int64        // the limit last passed to the runtime
	floor   int64        // see heapStats.floor
	percent int          // the GC percentage last passed to the runtime
	stop    chan struct{}
}

// heapStats are Go runtime statistics. Sizes are in bytes.
type heapStats struct {
	live      int64  // in use at the end of the last collection
	used      int64  // obtained from the OS and not released
	gaps      int64  // the part of that which is free, but only for objects of a certain size
	allocated uint64 // cumulative, since process start
	cycles    uint64 // collections that the runtime has started by itself
}

func readHeap() heapStats {
	samples := []gometrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/cycles/automatic:gc-cycles"}, {Name: "/memory/classes/heap/unused:bytes"},
	}
	gometrics.Read(samples)
	return heapStats{
		live: int64(samples[0].Value.Uint64()), used: int64(samples[1].Value.Uint64() - samples[2].Value.Uint64()),
		allocated: samples[3].Value.Uint64(), cycles: samples[4].Value.Uint64(), gaps: int64(samples[5].Value.Uint64()),
	}
}

// manageHeap starts managing the heap of a store's process. It keeps telling fit how much of it is not the store's.
func manageHeap(store *engine.Store, c *config.Config, fit func(other int64)) *heap {
	h := &heap{stop: make(chan struct{})}
	h.bound(c)
	go h.limitLoop()
	go h.followData(store, fit)
	go h.releaseLoop(store)
	return h
}

// bound sets the limit from a configuration, unless GOMEMLIMIT is set.
func (h *heap) bound(c *config.Config) {
	if os.Getenv("GOMEMLIMIT") == "" {
		h.limit.Store(heapLimit(c))
	}
}

func (h *heap) close() { close(h.stop) }

// sleep reports false if the heap was closed meanwhile.
func (h *heap) sleep(d time.Duration) bool {
	select {
	case <-h.stop:
		return false
	case <-time.After(d):
		return true
	}
}

const (
	heapInterval = 500 * time.Millisecond
	// worthFreeing is the least loss of data after which memory is returned even under load.
	worthFreeing = 32 << 20
)

// limitLoop adjusts the runtime's memory limit.
func (h *heap) limitLoop() {
	for before := (heapStats{}); ; {
		now := readHeap()
		if limit := h.limit.Load(); limit > 0 {
			h.floor = now.floor(before, h.floor)
			limit = max(limitFor(limit, now.live), h.floor)
			if limit != h.set {
				debug.SetMemoryLimit(limit)
				h.set = limit
			}
		}
		before = now
		if !h.sleep(heapInterval) {
			return
		}
	}
}

// limitFor raises limit to at least a twelfth above the live heap, or an eighth above a small one; with less headroom
// the GC would run constantly. That is enough because most of the heap is records and pages, which have no pointers.
func limitFor(limit, live int64) int64 {
	step := min(max(5<<20, limit/64), max(1<<20, limit/16), 16<<20)
	if lowest := live + max(live/12, min(live/8, 16<<20)) + step; lowest > limit {
		return (lowest + step - 1) / step * step
	}
	return limit
}

// floor adjusts a lower bound of the limit. The runtime counts the gaps between objects towards its limit, but cannot
// close them. After much scattered data was freed, it would collect without pause and to no effect, even while idle.
func (f heapStats) floor(before heapStats, floor int64) int64 {
	step, cycles := f.used/16, int64(f.cycles-before.cycles)
	switch allocated := int64(f.allocated - before.allocated); {
	case cycles > 1 && allocated/cycles < f.live/24:
		return f.used + step
	case cycles > 0 && allocated/cycles > step:
		floor -= step / 2
	}
	return max(0, min(floor, f.used+2*step))
}

// minHeadroom is the least garbage that accumulates between two collections.
const minHeadroom = 32 << 20

// gcPercent returns by how much the heap may grow between collections. The default of 100 suits objects that the
// collector has to trace. Records and pages cost it little, and would double the resident size, so they get a twelfth.
func gcPercent(live, data int64) int {
	data = min(data, live)
	return int(100 * max(live-data+data/12, minHeadroom) / max(live, minHeadroom/4))
}

// pace sets the GC percentage, unless GOGC is set. That stops the world, so small changes are ignored.
func (h *heap) pace(live, data int64) {
	percent := gcPercent(live, data)
	if os.Getenv("GOGC") == "" && (percent > h.percent*5/4 || percent < h.percent*4/5) {
		debug.SetGCPercent(percent)
		h.percent = percent
	}
}
