package server

import (
	"os"
	"runtime/debug"
	gometrics "runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/server/config"
)

const (
	// besideCache is what a node takes with little in its hot cache: memtables, blocks, buffers, and room for the garbage
	// collector to work in.
	besideCache = 256 << 20
	// besideStore is the same beside a store in memory, whose parts are as large as maxmemory allows. With a limit of maxmemory alone a store of
	// 64 MB takes half as many values of 100 bytes in a second, for the collector takes the processor.
	besideStore = 12 << 20
	// heapShare is the share of the machine's memory that the heap may take where maxmemory is not set, in percent.
	heapShare = 70
)

// heapLimit is how much memory the garbage collector is to make do with; 0 when that is not known.
func heapLimit(c *config.Config) int64 {
	switch {
	case c.MaxMemory > 0 && c.Dir == "":
		return c.MaxMemory + c.MaxMemory/16 + besideStore
	case c.MaxMemory > 0:
		return c.MaxMemory + c.MaxMemory/8 + besideCache
	}
	return totalMemory() / 100 * heapShare
}

// heap looks after the memory of the process: it bounds it, and gives back what is not needed.
type heap struct {
	limit atomic.Int64 // by the configuration; 0: the operator's, or none
	set   int64        // what the runtime was told last
	stop  chan struct{}
	last  heapFigures // when memory was last given back, or looked at
	freed uint64      // what had been allocated by then
}

// heapFigures are of the Go runtime, in bytes.
type heapFigures struct {
	live      int64  // in use at the end of the last collection
	used      int64  // taken from the system
	allocated uint64 // since the process has started
}

func readHeap() heapFigures {
	samples := []gometrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/allocs:bytes"},
	}
	gometrics.Read(samples)
	return heapFigures{
		live: int64(samples[0].Value.Uint64()), used: int64(samples[1].Value.Uint64() - samples[2].Value.Uint64()), allocated: samples[3].Value.Uint64(),
	}
}

// keepHeap starts to look after the heap. data returns how many bytes of data the store keeps in memory.
func keepHeap(data func() int64) *heap {
	h := &heap{stop: make(chan struct{})}
	go h.run()
	go h.followShrinking(data)
	return h
}

// bound takes a configuration into force. What the operator set in the environment as GOMEMLIMIT holds instead.
func (h *heap) bound(c *config.Config) {
	if os.Getenv("GOMEMLIMIT") == "" {
		h.limit.Store(heapLimit(c))
	}
}

func (h *heap) close() { close(h.stop) }

const (
	heapInterval = time.Second
	// idleAfter is how many intervals apart memory is looked at that could be given back.
	idleAfter = 10
	// worthFreeing is the least that is given back, and what must have been allocated since the last time.
	worthFreeing = 32 << 20
)

func (h *heap) run() {
	ticker := time.NewTicker(heapInterval)
	defer ticker.Stop()
	for n := 1; ; n++ {
		now := readHeap()
		if limit := h.limit.Load(); limit > 0 {
			if limit = limitFor(limit, now.live); limit != h.set {
				debug.SetMemoryLimit(limit)
				h.set = limit
			}
		}
		if n%idleAfter == 0 {
			if now.idle(h.last) && now.allocated-h.freed > worthFreeing {
				debug.FreeOSMemory()
				h.freed = now.allocated
			}
			h.last = now
		}
		select {
		case <-h.stop:
			return
		case <-ticker.C:
		}
	}
}

// limitFor is the limit that the runtime is told: with less than an eighth beyond what is live it would do little but collect. Most of that are rows,
// which are without pointers and cost a collection nothing.
func limitFor(limit, live int64) int64 {
	step := min(16<<20, max(1<<20, limit/16))
	if least := live + live/8 + step; least > limit {
		return (least + step - 1) / step * step
	}
	return limit
}

// idle reports whether much memory is held that nothing uses, and little was allocated since before. The runtime keeps about as much as is live for
// what comes next, and looks again only when it collects.
func (f heapFigures) idle(before heapFigures) bool {
	return f.used-f.live > max(worthFreeing, f.live/4) && f.allocated-before.allocated < uint64(f.used)/8
}
