// Package journal keeps a node's latest writes in memory, in the order of their times, for other regions and for
// continuous backups.
//
// Writes end in any order, so they are collected first. Seal then sorts those up to a time, and promises that no
// earlier one follows. A position in the journal is therefore a time, and the journals of all nodes merge into one.
package journal

import (
	"cmp"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Journal is safe for concurrent use. The zero value is off.
type Journal struct {
	wants atomic.Pointer[func(object.Key) bool] // nil while the journal is off

	adding sync.Mutex // guards added, so that writers never wait for a reader
	added  []Record

	mu       sync.Mutex // guards the fields below
	unsealed []Record
	blocks   []block
	bytes    int64
	extent   Extent
}

// Extent says which writes a journal has: those after both Start and Dropped, up to Sealed.
type Extent struct{ Start, Dropped, Sealed causal.Time }

// block is a run of encoded records.
type block struct {
	last causal.Time
	data []byte
}

const blockBytes = 64 << 10

// On reports whether the journal takes writes. j may be nil.
func (j *Journal) On() bool { return j != nil && j.wants.Load() != nil }

// Select makes the journal take the writes of some keys. nil turns it off.
func (j *Journal) Select(wants func(object.Key) bool) {
	if wants != nil {
		j.wants.Store(&wants)
		return
	}
	j.wants.Store(nil)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.collect()
	j.unsealed, j.blocks, j.bytes, j.extent = nil, nil, 0, Extent{}
}

// Restart drops all sealed records, and declares that the journal has every selected write after a time.
func (j *Journal) Restart(start causal.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.blocks, j.bytes, j.extent = nil, 0, Extent{Start: start, Sealed: start}
}

// Add adds a record without a time, and takes ownership of its changes.
func (j *Journal) Add(kind Kind, changes []Change) {
	wants := j.wants.Load()
	if wants == nil {
		return
	}
	changes = slices.DeleteFunc(changes, func(c Change) bool { return !(*wants)(c.Key) })
	if len(changes) == 0 {
		return
	}
	j.adding.Lock()
	defer j.adding.Unlock()
	if j.On() { // it may have been turned off meanwhile
		j.added = append(j.added, Record{Kind: kind, Changes: changes})
	}
}

// AddWrite adds the changes that a store has committed for a command or a transaction.
func (j *Journal) AddWrite(committed []engine.Change, acknowledged bool) {
	changes := make([]Change, len(committed))
	for i := range committed {
		c := &committed[i]
		changes[i] = Change{Key: c.Key, Form: Delta, Encoding: c.Delta}
		if c.Delta != nil && !c.Recreated { // others may have reaped the tombstone that such a delta builds on
			continue
		}
		if whole, ok := c.Encoding(); ok {
			changes[i].Form, changes[i].Encoding = Whole, whole
		}
		acknowledged = acknowledged && changes[i].Encoding != nil
	}
	if acknowledged {
		j.Add(Written, changes)
	} else {
		j.Add(Omitted, changes)
	}
}

// AddProposals adds changes that a majority has voted on.
func (j *Journal) AddProposals(kind Kind, committed []engine.Proposal) {
	changes := make([]Change, len(committed))
	for i, p := range committed {
		changes[i] = Change{Key: p.Key, Encoding: p.Encoding}
		if p.IsDelta {
			changes[i].Form = Delta
		}
	}
	j.Add(kind, changes)
}

// Seal makes the records up to a time readable, and drops the oldest beyond limit bytes. All ordinary writes with
// earlier dots must have been added. A record that is added later all the same is moved to the next free time.
func (j *Journal) Seal(upTo causal.Time, limit int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.extent.Start == 0 || upTo <= j.extent.Sealed {
		return
	}
	j.collect()
	n := sort.Search(len(j.unsealed), func(i int) bool { return j.unsealed[i].Time > upTo })
	first, size := 0, 0
	for i, r := range j.unsealed[:n] {
		size += r.Size()
		if i == n-1 || (size >= blockBytes && j.unsealed[i+1].Time != r.Time) {
			data := Append(nil, j.unsealed[first:i+1]...)
			j.blocks, j.bytes = append(j.blocks, block{r.Time, data}), j.bytes+int64(cap(data))
			first, size = i+1, 0
		}
	}
	j.unsealed, j.extent.Sealed = slices.Delete(j.unsealed, 0, n), upTo
	for j.bytes > limit {
		j.extent.Dropped, j.bytes = j.blocks[0].last, j.bytes-int64(cap(j.blocks[0].data))
		j.blocks[0], j.blocks = block{}, j.blocks[1:]
	}
}

// collect gives the added records their times, and sorts them into unsealed. mu must be held.
func (j *Journal) collect() {
	j.adding.Lock()
	added := j.added
	j.added = make([]Record, 0, len(added)*5/4)
	j.adding.Unlock()
	for _, r := range added {
		r.Time = max(r.WriteTime(), j.extent.Sealed+1)
		if r.Kind == Omitted {
			r.Changes = nil
		}
		j.unsealed = append(j.unsealed, r)
	}
	Sort(j.unsealed)
}

// Sort orders records by time. Those of one time keep their order.
func Sort(records []Record) {
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(a.Time, b.Time) })
}

// Read returns about limit bytes of encoded records: all that the journal has after a time, up to upTo.
func (j *Journal) Read(after causal.Time, limit int) (records []byte, upTo causal.Time, extent Extent) {
	j.mu.Lock()
	defer j.mu.Unlock()
	first := sort.Search(len(j.blocks), func(i int) bool { return j.blocks[i].last > after })
	for _, b := range j.blocks[first:] {
		if len(records) >= limit {
			return records, upTo, j.extent
		}
		records, upTo = append(records, skip(b.data, after)...), b.last
	}
	return records, j.extent.Sealed, j.extent
}

// skip returns the records of a block that follow a time. There must be one.
func skip(data []byte, after causal.Time) []byte {
	for r := wire.NewReader(data); ; {
		rest := r.Peek()
		if record := read(&r, nil); record.Time > after {
			return rest
		}
	}
}

// Extent returns the journal's extent, which is zero while it is off.
func (j *Journal) Extent() Extent {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.extent
}
