package heap

import (
	"cmp"
	"os"
	"runtime/debug"
	"sync"

	"github.com/kindredkv/kindred/internal/throttle"
)

// limitTicks is how many ticks the runtime gets to show how it fares under a limit.
const limitTicks = 5

// tuner has what was last passed to the runtime.
type tuner struct {
	mu           sync.Mutex // guards the fields below
	limit, floor int64
	before       stats // when they were computed
	percent      int

	// The settings that the first changes have replaced, or nil.
	oldLimit   *int64
	oldPercent *int
	restored   bool // nothing may be changed any more
}

// restore undoes the tuner's changes, and prevents further ones.
func (t *tuner) restore() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.restored = true
	if t.oldLimit != nil {
		debug.SetMemoryLimit(*t.oldLimit)
	}
	if t.oldPercent != nil {
		debug.SetGCPercent(*t.oldPercent)
	}
}

// tuneLoop sets the runtime's limit and pace, and reports the memory that is not data. It never waits for a collection.
func (m *Manager) tuneLoop() {
	t := &m.tuner
	var rest remainder
	for i := 0; throttle.Sleep(m.ctx, tick) == nil; i++ {
		now := readStats()
		if limit := m.limit.Load(); limit > 0 && i%limitTicks == 0 {
			t.bound(limit, now)
		}
		if m.following.Load() {
			data := m.store.DataInMemory()
			t.pace(now.live, data)
			m.fit(rest.observe(now.live, data) + m.wasted.Load())
		}
	}
}

func (t *tuner) bound(limit int64, now stats) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.floor, t.before = now.floor(t.before, t.floor), now
	if limit = max(LimitFor(limit, now.live), t.floor); limit != t.limit && !t.restored {
		old := debug.SetMemoryLimit(limit)
		t.limit, t.oldLimit = limit, cmp.Or(t.oldLimit, &old)
	}
}

// LimitFor raises limit to at least a twelfth above the live heap, or an eighth above a small one; with less headroom
// the GC would run constantly. That is enough because most of the heap is records and pages, which have no pointers.
func LimitFor(limit, live int64) int64 {
	step := min(max(5<<20, limit/64), max(1<<20, limit/16), 16<<20)
	if lowest := live + max(live/12, min(live/8, 16<<20)) + step; lowest > limit {
		return (lowest + step - 1) / step * step
	}
	return limit
}

// floor adjusts a lower bound of the limit. The runtime counts the gaps between objects towards its limit, but cannot
// close them. After much scattered data was freed, it would collect without pause and to no effect, even while idle.
func (f stats) floor(before stats, floor int64) int64 {
	step, cycles := f.used/16, int64(f.cycles-before.cycles)
	switch allocated := int64(f.allocated - before.allocated); {
	case cycles > 1 && allocated/cycles < f.live/24:
		return f.used + step
	case cycles > 0 && allocated/cycles > step:
		floor -= step / 2
	}
	return max(0, min(floor, f.used+2*step))
}

// MinHeadroom is the least garbage that accumulates between two collections.
const MinHeadroom = 32 << 20

// gcPercent returns by how much the heap may grow between collections. The default of 100 suits objects that the
// collector has to trace. Records and pages cost it little, and would double the resident size, so they get a twelfth.
func gcPercent(live, data int64) int {
	data = min(data, live)
	return int(100 * max(live-data+data/12, MinHeadroom) / max(live, MinHeadroom/4))
}

// pace sets the GC percentage, unless GOGC is set. That stops the world, so small changes are ignored.
func (t *tuner) pace(live, data int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	percent := gcPercent(live, data)
	if os.Getenv("GOGC") == "" && !t.restored && (percent > t.percent*5/4 || percent < t.percent*4/5) {
		old := debug.SetGCPercent(percent)
		t.percent, t.oldPercent = percent, cmp.Or(t.oldPercent, &old)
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
