// Package heap keeps the process's memory close to the size of its data. One goroutine tunes Go's collector (tune.go).
// Another returns memory to the operating system, which can take seconds (release.go).
package heap

import (
	"context"
	"os"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// Store is what holds most of the heap.
type Store interface {
	DataInMemory() int64
	Defragment(limit int64) (moved int)
}

// Manager manages the heap. A process has at most one.
type Manager struct {
	store     Store
	fit       func(other int64)
	following atomic.Bool // both are set

	limit  atomic.Int64 // 0 with GOMEMLIMIT or if unknown
	wasted atomic.Int64 // unusual gaps that could not be closed
	ctx    context.Context
	cancel context.CancelFunc
	tuner  tuner
}

// tick is the time between two samples.
const tick = 100 * time.Millisecond

// Manage starts a Manager. That should precede opening the store, which may replay, convert or import much data.
func Manage(limit int64) *Manager {
	m := &Manager{}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.SetLimit(limit)
	go m.tuneLoop()
	return m
}

// Follow names the store, once. The Manager keeps telling fit how many bytes of the heap are not the store's.
func (m *Manager) Follow(store Store, fit func(other int64)) {
	m.store, m.fit = store, fit
	m.following.Store(true)
	go m.releaseLoop()
}

// SetLimit sets the soft limit in bytes, unless GOMEMLIMIT is set. 0 means unknown.
func (m *Manager) SetLimit(limit int64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		m.limit.Store(limit)
	}
}

// Close stops the Manager, and restores the settings of the collector that it has changed.
func (m *Manager) Close() {
	m.cancel()
	m.tuner.restore()
}

// stats are Go runtime statistics. Sizes are in bytes.
type stats struct {
	live      int64  // in use at the end of the last collection
	used      int64  // obtained from the OS and not released
	gaps      int64  // the part of that which is free, but only for objects of a certain size
	allocated uint64 // cumulative, since process start
	cycles    uint64 // collections that the runtime has started by itself
}

func readStats() stats {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/cycles/automatic:gc-cycles"}, {Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(samples)
	return stats{
		live: int64(samples[0].Value.Uint64()), used: int64(samples[1].Value.Uint64() - samples[2].Value.Uint64()),
		allocated: samples[3].Value.Uint64(), cycles: samples[4].Value.Uint64(), gaps: int64(samples[5].Value.Uint64()),
	}
}
