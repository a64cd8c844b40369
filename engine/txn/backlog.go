package txn

import (
	"slices"
	"sync"
	"unsafe"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Deltas are stored and dropped in segments of an eighth of the limit, clamped to these sizes. A larger delta gets its
// own segment.
const (
	minSegment = 4 << 10
	maxSegment = 256 << 10
)

// Backlog keeps the latest deltas of large objects in memory, like Redis's replication backlog: a replica that was
// down briefly gets those instead of the object. A replica checks for itself that it has what a delta builds on. It is
// safe for concurrent use.
type Backlog struct {
	mu       sync.Mutex // guards all below
	bound    int64      // bytes
	size     int64
	segments []*segment // oldest first
	first    uint64     // the number of the first
	keys     map[object.Key]*history
}

type segment struct {
	data    []byte
	changes int64
	keys    []*history // those with changes in it
}

// history is the changes of one key, oldest first.
type history struct {
	key     object.Key
	changes []change
	last    uint64 // the segment of the latest
}

// change locates an encoded delta. There are many, so it has no pointers for the garbage collector to trace.
type change struct {
	dot          causal.Dot
	segment      uint64
	offset, size uint32
}

const changeBytes = int64(unsafe.Sizeof(change{}))

// NewBacklog returns an empty log of at most bound bytes; 0 keeps nothing.
func NewBacklog(bound int64) *Backlog { return &Backlog{bound: bound, keys: map[object.Key]*history{}} }

// Resize sets the limit in bytes.
func (l *Backlog) Resize(bound int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bound = bound
	l.trim()
}

// BacklogEntry is a change's dot and encoded delta. A nil delta discards the key's earlier changes.
type BacklogEntry struct {
	Key   object.Key
	Dot   causal.Dot
	Delta []byte
}

// Add keeps changes, in the order in which they were made. It copies the deltas.
func (l *Backlog) Add(entries []BacklogEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range entries {
		if e := &entries[i]; e.Delta != nil && int64(len(e.Delta)) <= l.bound {
			l.add(e)
		} else {
			l.forget(e.Key) // what follows builds on it
		}
	}
	l.trim()
}

func (l *Backlog) add(e *BacklogEntry) {
	last := len(l.segments) - 1
	if last < 0 || len(l.segments[last].data)+len(e.Delta) > cap(l.segments[last].data) {
		l.segments = append(l.segments, &segment{data: make([]byte, 0, max(l.segmentSize(), len(e.Delta)))})
		last++
		l.size += int64(cap(l.segments[last].data))
	}
	s, number := l.segments[last], l.first+uint64(last)
	h := l.keys[e.Key]
	if h == nil {
		h = &history{key: e.Key}
		l.keys[e.Key] = h
	}
	if len(h.changes) == 0 || h.last != number {
		s.keys = append(s.keys, h)
		h.last = number
	}
	h.changes = append(h.changes, change{e.Dot, number, uint32(len(s.data)), uint32(len(e.Delta))})
	s.data = append(s.data, e.Delta...)
	s.changes++
	l.size += changeBytes
}

func (l *Backlog) segmentSize() int { return int(min(max(l.bound/8, minSegment), maxSegment)) }

// forget drops a key's history.
func (l *Backlog) forget(key object.Key) {
	if h := l.keys[key]; h != nil {
		h.changes = nil
		delete(l.keys, key)
	}
}

// trim drops the oldest segments until the backlog is within its limit.
func (l *Backlog) trim() {
	for l.size > l.bound {
		s := l.segments[0]
		for _, h := range s.keys {
			n := 0
			for n < len(h.changes) && h.changes[n].segment == l.first {
				n++
			}
			h.changes = h.changes[n:]
			if len(h.changes) == 0 && l.keys[h.key] == h {
				delete(l.keys, h.key)
			}
		}
		l.segments[0] = nil
		l.segments = l.segments[1:]
		l.first++
		l.size -= int64(cap(s.data)) + s.changes*changeBytes
	}
}

// Since returns the deltas of a key that seen does not cover, in order. It stops after about most bytes, leaving the
// rest for another call. ok reports whether all of them, including that rest, advance seen to cover until.
func (l *Backlog) Since(key object.Key, seen, until causal.Context, most int) (deltas [][]byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.keys[key]
	if h == nil {
		return nil, false
	}
	size := 0
	after, spare := slices.Clone(seen), causal.Context(nil)
	for _, c := range h.changes {
		if seen.Covers(c.dot) {
			continue
		}
		if size < most {
			s := l.segments[c.segment-l.first]
			deltas = append(deltas, append([]byte(nil), s.data[c.offset:c.offset+c.size]...))
			size += int(c.size)
		}
		after, spare = after.AppendWith(spare[:0], c.dot), after
	}
	return deltas, len(deltas) > 0 && after.CoversAll(until)
}
