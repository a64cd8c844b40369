package lua

import (
	"runtime"
	"sync/atomic"
	"unsafe"
)

// memory bounds what a state holds. Go frees memory by itself, so nobody knows at a moment how much of what was
// allocated is in use. What is allocated is counted, and from time to time a walk over all that scripts can reach finds
// how much that is. The next walk is due when as much again was allocated, so walks cost a fixed part of the time.
//
// Two things are held that no walk reaches: what a native function is building (see Grow and Build), and what the
// embedder holds for the script (see HoldOutside).
type memory struct {
	limit        int
	total        int // bytes allocated since the state was made
	due          int // the total at which the next walk is due
	check        int // the lower of due and quota
	outside      int
	quota        int  // the total at which this run ends; 0 for none
	outgrown     bool // the run has been ended at that
	share        *share
	keptBytes    int // held between runs, as of the last walk
	dueAtRenewal int
	walk         uint32
}

const (
	firstWalk  = 8 << 20
	longString = 256
)

// NoMemory is the text of the error that ends a script when it holds too much.
const NoMemory = "not enough memory"

// Budget bounds what several states hold together. A state that holds little is never ended for it.
type Budget struct {
	Limit int
	used  atomic.Int64
}

// share is what one state has taken of a budget.
type share struct {
	of    *Budget
	bytes int
}

// set changes the share, and reports whether the budget has room for it.
func (s *share) set(bytes int) bool {
	used := s.of.used.Add(int64(bytes - s.bytes))
	s.bytes = bytes
	return used <= int64(s.of.Limit) || bytes <= firstWalk
}

// Share has the state count against a budget for as long as it exists.
func (s *State) Share(b *Budget) {
	s.share = &share{of: b}
	runtime.AddCleanup(s, func(own *share) { own.set(0) }, s.share)
}

// Quota ends the next run before it has allocated more than so many bytes, whether it still holds them or not. What the
// embedder holds for it counts too. 0 is no quota.
func (s *State) Quota(bytes int) {
	if bytes > 0 {
		s.quota = s.total + bytes
		s.schedule(s.due)
	}
}

// schedule sets when the next walk is due.
func (s *State) schedule(due int) {
	s.due, s.check = due, due
	if s.quota > 0 {
		s.check = min(due, s.quota)
	}
}

// Outgrown reports whether the quota has ended the run.
func (s *State) Outgrown() bool { return s.outgrown }

// Allocated is how many bytes scripts have allocated in the state so far.
func (s *State) Allocated() int { return s.total }

// charge counts n bytes that were allocated, or are about to be and are few.
func (s *State) charge(n int) {
	s.total += n
	if s.total > s.check {
		s.measure(0)
	}
}

// Reserve is called before n bytes are allocated at once. When there is no room for them it ends the script.
func (s *State) Reserve(n int) {
	if s.total+n > s.check {
		s.measure(n)
	}
	s.total += n
}

// HoldOutside says how many bytes the embedder holds for the script. When that is too much it ends the script.
func (s *State) HoldOutside(bytes int) {
	grown := bytes - s.outside
	s.outside = bytes
	s.charge(max(0, grown))
}

// measure finds how much memory is in use, and ends the script when that and wanted are more than it may have.
func (s *State) measure(wanted int) {
	held := wanted + s.outside
	if held > s.limit {
		s.running.End(NoMemory)
	}
	if s.quota > 0 && s.total+wanted > s.quota {
		s.outgrown = true
		s.running.End(NoMemory)
	}
	held += s.held()
	if held > s.limit || s.share != nil && !s.share.set(held) {
		s.running.End(NoMemory)
	}
	s.schedule(s.total + wanted + max(firstWalk, min(held, (s.limit-held)/2)))
}

// renewMemory begins the count of a run. What runs leave in kept values adds up, so there the count goes on.
func (s *State) renewMemory() {
	s.outside, s.quota, s.outgrown = 0, 0, false
	switch {
	case s.roots == nil:
		s.due = s.total + firstWalk
	case s.due != s.dueAtRenewal: // a walk has seen what only the last run held
		s.keptBytes = s.held()
		s.due = s.total + max(firstWalk, min(s.keptBytes, (s.limit-s.keptBytes)/2))
	}
	s.dueAtRenewal, s.check = s.due, s.due
	if s.share != nil && s.share.bytes != s.keptBytes {
		s.share.set(s.keptBytes)
	}
}

// held is how many bytes the values take that scripts can reach.
func (s *State) held() int {
	w := s.newWalker()
	w.add(s.Globals.value())
	for t := s.running; t != nil; t = t.resumer {
		w.add(t.value())
	}
	w.add(s.main.value())
	for _, v := range s.roots {
		w.add(v)
	}
	for v, ok := w.next(); ok; v, ok = w.next() {
		w.visit(v)
	}
	return w.bytes
}

type walker struct {
	s       *State
	seen    map[unsafe.Pointer]struct{} // long strings and programs
	pending []Value
	bytes   int
}

func (s *State) newWalker() *walker {
	s.walk++
	return &walker{s: s, seen: map[unsafe.Pointer]struct{}{}}
}

// next takes a value that was reached and is yet to be visited.
func (w *walker) next() (v Value, ok bool) {
	if len(w.pending) == 0 {
		return Nil, false
	}
	v, w.pending = w.pending[len(w.pending)-1], w.pending[:len(w.pending)-1]
	return v, true
}

// once counts the bytes at an address, unless the walk has been there.
func (w *walker) once(p unsafe.Pointer, bytes int) {
	if _, ok := w.seen[p]; !ok {
		w.seen[p] = struct{}{}
		w.bytes += bytes
	}
}

// add notes a value that is reached. Each is visited once.
func (w *walker) add(v Value) {
	var mark *uint32
	switch v.Kind() {
	case KindString:
		if n := int(v.n & lengthMask); n >= longString {
			w.once(v.p, n)
		} else {
			w.bytes += n
		}
		return
	case KindTable:
		mark = &v.table().mark
	case KindFunction:
		mark = &v.function().mark
	case kindCell:
		mark = &v.cell().mark
	case KindThread:
		mark = &v.thread().mark
	default:
		return
	}
	if *mark != w.s.walk {
		*mark = w.s.walk
		w.pending = append(w.pending, v)
	}
}

func (w *walker) addAll(values []Value) {
	for _, v := range values {
		w.add(v)
	}
}

func (w *walker) visit(v Value) {
	switch v.Kind() {
	case KindTable:
		t := v.table()
		w.bytes += tableBytes + len(t.arr)*valueBytes + len(t.nodes)*nodeBytes
		if t.meta != nil {
			w.add(t.meta.value())
		}
		w.addAll(t.arr)
		for i := range t.nodes {
			w.add(t.nodes[i].key) // also of a removed entry: the node keeps it
			w.add(t.nodes[i].val)
		}
	case KindFunction:
		f := v.function()
		w.bytes += functionBytes + len(f.cells)*8
		w.add(f.env.value())
		for _, c := range f.cells {
			w.add(c.value())
		}
		if f.proto != nil && f.proto.loaded != nil {
			w.once(unsafe.Pointer(f.proto.loaded), f.proto.loaded.bytes)
		}
	case kindCell:
		w.bytes += int(unsafe.Sizeof(cell{}))
		w.add(v.cell().val)
	case KindThread:
		w.visitThread(v.thread())
	}
}

// visitThread counts all of the stack that was ever used: what returned calls have left there is not freed.
func (w *walker) visitThread(t *Thread) {
	w.bytes += int(unsafe.Sizeof(Thread{})) + len(t.stack)*valueBytes
	w.addAll(t.stack[:min(len(t.stack), max(t.frame.top, t.top, t.high))])
	w.addAll(t.results[:])
	w.addAll(t.transfer)
	if t.start != nil {
		w.add(t.start.value())
	}
	for f := t.frame.next; f != nil; f = f.next {
		w.bytes += frameBytes
	}
	for f := t.frame; f != nil; f = f.prev {
		w.bytes += frameBytes + f.buffer
		if f.builtFrom > 0 {
			w.bytes += w.s.total - f.builtFrom
		}
	}
}

const (
	functionBytes = int(unsafe.Sizeof(Function{}))
	frameBytes    = int(unsafe.Sizeof(frame{}))
)
