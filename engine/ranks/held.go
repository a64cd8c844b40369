// Package ranks keeps counts for the ranks of elements in rows, which the store has no rows for.
//
// They are counts in memory (package rank). They are made when a command first asks for a rank, by a walk over
// all elements beside the appliers (see build), and follow each write from then on; those that were not used for long
// are given up when there are many. In the store they would be rows that every write changes, and Pebble steps over
// each older value of such a row for as long as it is in a memtable: a push took a hundred times as long.
package ranks

import (
	"iter"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// mostBytes bounds the counts of one applier's objects, at some nine bytes an element.
const mostBytes = 48 << 20

type key struct {
	generation causal.Time
	kind       object.Kind
}

// Held are the counts of the objects of one applier.
type Held struct {
	// Control runs a function as the applier, between two batches. It returns false when the applier has ended and the
	// function did not run.
	Control func(func()) bool

	// mu guards entries and building. The applier holds it from before a commit that changes elements until the counts
	// are those after it, so a reader that holds it and opens an iterator finds both of one moment. Counts are never
	// changed, but replaced.
	mu       sync.RWMutex
	entries  map[key]*entry
	building map[key]*build
	wanted   key // of which somebody has last missed counts
	bytes    int64
	tick     atomic.Int64
}

type entry struct {
	widths *rank.Widths
	bytes  int64
	used   atomic.Int64
}

// Find are the counts of a type's elements in a generation, nil when there are none.
func (h *Held) Find(generation causal.Time, k object.Kind) *rank.Widths {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.find(key{generation, k})
}

// Have is Find for callers that do not use the counts.
func (h *Held) Have(generation causal.Time, k object.Kind) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.entries[key{generation, k}] != nil
}

// Wanted notes that somebody could use counts that nobody has made. It reports whether that is so once more, with no
// others in between.
func (h *Held) Wanted(generation causal.Time, k object.Kind) (again bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	again, h.wanted = h.wanted == key{generation, k}, key{generation, k}
	return again
}

// Still calls a function that opens an iterator. What find returns meanwhile are the counts of its moment.
func (h *Held) Still(open func(find func(causal.Time, object.Kind) *rank.Widths) error) error {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return open(func(generation causal.Time, k object.Kind) *rank.Widths { return h.find(key{generation, k}) })
}

// find returns counts, nil when there are none. mu must be held.
func (h *Held) find(at key) *rank.Widths {
	e := h.entries[at]
	if e == nil {
		return nil
	}
	e.used.Store(h.tick.Add(1))
	return e.widths
}

// put keeps counts. mu must be held for writing.
func (h *Held) put(at key, w *rank.Widths) {
	h.remove(at)
	if h.entries == nil {
		h.entries = map[key]*entry{}
	}
	e := &entry{widths: w, bytes: w.Bytes()}
	e.used.Store(h.tick.Add(1))
	h.entries[at] = e
	for h.bytes += e.bytes; h.bytes > mostBytes && len(h.entries) > 1; {
		h.removeOldest()
	}
}

func (h *Held) removeOldest() {
	var oldest key
	least := int64(0)
	for at, e := range h.entries {
		if used := e.used.Load(); least == 0 || used < least {
			oldest, least = at, used
		}
	}
	h.remove(oldest)
}

func (h *Held) remove(at key) {
	if e := h.entries[at]; e != nil {
		h.bytes -= e.bytes
		delete(h.entries, at)
	}
}

// Clear gives up all counts. They are made again when somebody asks.
func (h *Held) Clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.entries)
	h.bytes = 0
}

// Change is what a batch does to the rows of one key.
type Change struct {
	Dropped []row.Generation
	Of      causal.Time // the generation of the rows that it has changed; 0 for none
	Rows    *btree.Map[object.CellName, []causal.Version]
	Cut     bool // it removes more than Rows tells
	Counts  *overlay.Counts
}

// Commit commits a batch, and then makes the counts those of what was committed.
func (h *Held) Commit(commit func() error, changes iter.Seq[Change]) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	err := commit()
	for c := range changes {
		h.follow(&c, err == nil)
	}
	return err
}

func (h *Held) follow(c *Change, committed bool) {
	for _, g := range c.Dropped {
		for _, k := range []object.Kind{object.ZSet, object.List} {
			h.remove(key{g.At, k})
			if b := h.building[key{g.At, k}]; b != nil {
				b.gone = true
			}
		}
	}
	if c.Of == 0 {
		return
	}
	for k := range c.Counts.AllChanged() {
		h.remove(key{c.Of, k}) // somebody may have made counts of what was there before
		if b := h.building[key{c.Of, k}]; b != nil && committed {
			b.note(c.Rows, k)
			b.void = b.void || c.Cut
		}
	}
	for k, w := range c.Counts.All() {
		if committed {
			h.put(key{c.Of, k}, w)
		}
	}
}
