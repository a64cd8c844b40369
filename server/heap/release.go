package heap

import (
	"context"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

const (
	// A process is idle if it allocates less than idleBytes in idleTicks, and uses less than a quarter of a processor.
	// Reads allocate nothing, but a forced collection would delay them.
	idleBytes, idleTicks = 1 << 20, 5
	idleCPU              = idleTicks * tick / 4
	// minIdleFree is the least memory that an idle process returns at a time.
	minIdleFree = 8 << 20
	// worthFreeing is the least loss of data after which memory is returned even under load.
	worthFreeing = 32 << 20
	// minGaps is the least memory that is worth defragmenting. Short-lived objects leave about busyGaps more.
	minGaps, busyGaps = 2 << 20, 6 << 20
)

// releaseLoop returns unused memory to the OS. By itself the runtime retains the headroom of the collector until the
// next collection, and gaps for good.
func (m *Manager) releaseLoop() {
	var c release
	var s shrinking
	var a activity
	for throttle.Sleep(m.ctx, tick) == nil {
		now := readStats()
		system, user := throttle.CPUTimes()
		switch idle := a.observe(now.allocated, system+user); {
		case s.observe(m.store.DataInMemory()):
			debug.FreeOSMemory()
		case c.observe(now, idle, m.limit.Load()):
			collect := runtime.GC
			if idle {
				collect = debug.FreeOSMemory
			}
			residue := defragment(m.ctx, m.store, collect)
			now = readStats()
			c = release{allocated: now.allocated, residue: min(residue, now.gaps)}
		}
		m.wasted.Store(max(0, c.residue-now.usualGaps()-busyGaps))
	}
}

// activity has the cumulative allocations and CPU time of the process at the latest samples.
type activity struct {
	allocated [idleTicks]uint64
	cpu       [idleTicks]time.Duration
	oldest    int
}

// observe takes a sample and reports whether the process is idle.
func (a *activity) observe(allocated uint64, cpu time.Duration) bool {
	i := a.oldest
	idle := allocated-a.allocated[i] < idleBytes && cpu-a.cpu[i] < idleCPU
	a.allocated[i], a.cpu[i], a.oldest = allocated, cpu, (i+1)%idleTicks
	return idle
}

// defragment runs passes while they close gaps, in half of the time. Each allocates up to the collector's headroom. It
// returns the gaps after the last one.
func defragment(ctx context.Context, store Store, collect func()) (residue int64) {
	collect()
	after := readStats()
	for after.gaps > after.usualGaps() {
		before, began := after, time.Now()
		if moved := store.Defragment(max(MinHeadroom/2, before.live/12)); moved > 0 {
			collect()
		}
		after = readStats()
		if throttle.Sleep(ctx, time.Since(began)) != nil || !mayHaveClosedGaps(before, after) {
			break
		}
	}
	return after.gaps
}

// mayHaveClosedGaps reports whether a pass may have been useful. Data that was freed meanwhile has left new gaps.
func mayHaveClosedGaps(before, after stats) bool {
	freed := max(0, before.live-after.live)
	return before.gaps+freed-after.gaps >= after.usualGaps()/2
}

func (f stats) usualGaps() int64 { return max(minGaps, f.live/32) }

// release is the state of the heap when memory was last returned.
type release struct {
	allocated uint64
	residue   int64 // the gaps that it could not close, and that have not been filled since
}

// observe takes a sample and reports whether to return memory again. A busy heap has gaps of up to its headroom, and
// fills them before the next collection, so within its limit it may have twice that.
func (c *release) observe(now stats, idle bool, limit int64) bool {
	c.residue = min(c.residue, now.gaps)
	switch gaps := now.gaps - c.residue; {
	case idle && now.used-now.live > minIdleFree && now.allocated-c.allocated > uint64(max(minIdleFree, now.live/16)):
		return true
	case idle:
		return gaps > now.usualGaps()
	case limit > 0 && now.used > LimitFor(limit, now.live):
		return gaps > max(now.usualGaps(), minGaps+busyGaps)
	default:
		return gaps > 2*max(MinHeadroom, now.live/12)
	}
}

// shrinking detects that the store has lost most of its data, as by FLUSHALL.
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
