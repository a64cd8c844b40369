// Package dirty keeps the rows of objects that are in a store's log, and not in its tables yet.
//
// Rows are found by slot, and in it by marks of their positions: 60 rows or so are searched with few waits for memory.
// Where many keys share a slot, as those with one hash tag, the slot has an index. One with very many rows is full, and
// they have to go to the tables.
package dirty

import (
	"cmp"
	"math/bits"
	"runtime"
	"slices"
	"sync"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Row is a dirty row. One without bytes says that the object is gone, and that the tables may still have it.
type Row struct {
	Place  row.Place
	Record cache.Record
}

// Rows are the dirty rows of a store, the latest of each object. Any goroutine may read them. One at a time may change
// them.
type Rows struct {
	mu    sync.RWMutex // held by all that changes the slots, and by readers
	slots [object.Slots]slot
	count int
}

// slot has the rows of one slot in no order. The n-th mark is that of the n-th row.
type slot struct {
	marks []uint32
	rows  []cache.Ref
	// index has the numbers of the rows, from 1, by their marks; 0 is a free place, and at least half are free. It is
	// nil where there are few rows.
	index []uint32
}

const (
	// Full is how many rows a slot has when it must be emptied.
	Full = 4096
	// fewRows are found without an index.
	fewRows = 64
)

func markOf(at row.Place) uint32 { return uint32(at) }

// find is the number of a key's row, from 0, or −1.
func (s *slot) find(mark uint32, key object.Key) int {
	if mask := uint32(len(s.index) - 1); s.index != nil {
		for at := mark; ; at++ {
			n := int(s.index[at&mask]) - 1
			if n < 0 || s.marks[n] == mark && s.rows[n].Record().Of(key) {
				return n
			}
		}
	}
	for i, m := range s.marks {
		if m == mark && s.rows[i].Record().Of(key) {
			return i
		}
	}
	return -1
}

// add adds the row of a key that has none.
func (s *slot) add(mark uint32, r cache.Record) {
	s.marks, s.rows = append(s.marks, mark), append(s.rows, r.Ref())
	switch n := len(s.rows); {
	case n <= fewRows:
	case 2*n > len(s.index):
		s.reindex(4 * n)
	default:
		s.enter(n)
	}
}

// reindex makes an index of some places, a power of two.
func (s *slot) reindex(places int) {
	s.index = make([]uint32, 1<<bits.Len(uint(places-1)))
	for i := range s.rows {
		s.enter(i + 1)
	}
}

// enter enters a row in the index, by its number from 1.
func (s *slot) enter(number int) {
	at, mask := s.marks[number-1], uint32(len(s.index)-1)
	for s.index[at&mask] != 0 {
		at++
	}
	s.index[at&mask] = uint32(number)
}

// remove removes a row. The last takes its place.
func (s *slot) remove(i int) {
	last := len(s.rows) - 1
	s.marks[i], s.rows[i], s.rows[last] = s.marks[last], s.rows[last], cache.Ref{}
	s.marks, s.rows = s.marks[:last], s.rows[:last]
	if s.index != nil {
		s.reindex(len(s.index))
	}
}

// Get is the dirty row of a key, nil when there is none.
func (r *Rows) Get(key object.Key) cache.Record {
	at := row.PlaceOf(key)
	r.mu.RLock()
	defer r.mu.RUnlock()
	s := &r.slots[at.Slot()]
	if i := s.find(markOf(at), key); i >= 0 {
		return s.rows[i].Record()
	}
	return nil
}

// Change takes rows in, and takes out those of keys that the tables have. It returns a slot that is full, if any.
func (r *Rows) Change(kept []Row, stored []object.Key) (full object.Slot, some bool) {
	r.approach(kept)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range stored {
		at := row.PlaceOf(key)
		s := &r.slots[at.Slot()]
		if i := s.find(markOf(at), key); i >= 0 {
			s.remove(i)
			r.count--
		}
	}
	for _, k := range kept {
		s := &r.slots[k.Place.Slot()]
		if i := s.find(markOf(k.Place), k.Record.Key()); i >= 0 {
			s.rows[i] = k.Record.Ref()
			continue
		}
		s.add(markOf(k.Place), k.Record)
		r.count++
		if len(s.rows) >= Full {
			full, some = k.Place.Slot(), true
		}
	}
	return full, some
}

// marksInLine is how many marks a line of the processor's cache holds.
const marksInLine = 16

// approach reads what taking rows in is going to read, so that the waits for memory overlap.
func (r *Rows) approach(kept []Row) {
	var read int
	for i := range kept {
		read += len(r.slots[kept[i].Place.Slot()].marks)
	}
	for i := range kept {
		s := &r.slots[kept[i].Place.Slot()]
		if n := len(s.marks); n > 0 {
			read += int(s.marks[0] + s.marks[min(n-1, marksInLine)] + s.marks[n-1])
			runtime.KeepAlive(s.rows[n-1])
		}
	}
	runtime.KeepAlive(read) // or the compiler leaves the reads out
}

// Append appends the rows of a slot, in the order of the tables.
func (r *Rows) Append(to []Row, of object.Slot) []Row {
	s, first := &r.slots[of], len(to)
	for _, ref := range s.rows {
		to = append(to, Row{Record: ref.Record()}) // in a loop of its own the waits for memory overlap
	}
	for i := first; i < len(to); i++ {
		to[i].Place = row.PlaceOf(to[i].Record.Key())
	}
	slices.SortFunc(to[first:], func(a, b Row) int {
		if a.Place != b.Place {
			return cmp.Compare(a.Place, b.Place)
		}
		x, y := a.Record.Key(), b.Record.Key()
		return cmp.Or(cmp.Compare(x.DB, y.DB), cmp.Compare(x.Name, y.Name))
	})
	return to
}

// Clear forgets the rows of the slots from first on that are below end. soon says that others will follow, which can
// have their room.
func (r *Rows) Clear(first, end object.Slot, soon bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := first; i < end; i++ {
		s := &r.slots[i]
		r.count -= len(s.rows)
		if !soon || s.index != nil {
			*s = slot{}
			continue
		}
		clear(s.rows)
		s.marks, s.rows = s.marks[:0], s.rows[:0]
	}
}

// Some reports whether the slots from first on that are below end have any.
func (r *Rows) Some(first, end object.Slot) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for i := first; i < end; i++ {
		if len(r.slots[i].rows) > 0 {
			return true
		}
	}
	return false
}

// Len is how many rows there are.
func (r *Rows) Len() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.count
}
