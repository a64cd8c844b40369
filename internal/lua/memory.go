package lua

import (
	"runtime"
	"sync/atomic"
	"unsafe"

	"github.com/kindredkv/kindred/internal/mem"
)

// memory enforces a state's memory limit. Go's garbage collector does not say how much of a state's allocations is
// still live, so allocations are counted, and a periodic scan of everything reachable from scripts measures the live
// size. The next scan is due after about that many bytes have been allocated again, so scans take a bounded share of
// the time.
//
// Two kinds of live memory are not reachable by a scan: what a native function is building (see Grow and Build), and
// what the embedder holds for the script (see HoldOutside).
type memory struct {
	limit             int
	total             int // bytes allocated since the state was made
	nextScan          int // the total that triggers the next scan
	check             int // the lower of nextScan and quota
	outside           int
	quota             int  // the total at which this run is aborted; 0 for none
	quotaExceeded     bool // the run was aborted by the quota
	share             *share
	keptBytes         int // live between runs, as of the last scan
	nextScanAtRenewal int
	steps             int // of this run: see pace
	scanID            uint32
}

const (
	firstScan  = 8 << 20
	longString = 256
)

// NoMemory is the error text for a script that exceeds its memory limit.
const NoMemory = "not enough memory"

// Budget limits the combined memory of several states. It never aborts a state that holds little.
type Budget struct {
	Limit int
	used  atomic.Int64
}

// share is one state's part of a budget.
type share struct {
	of    *Budget
	bytes int
}

// set updates the share and reports whether it is within the budget.
func (s *share) set(bytes int) bool {
	used := s.of.used.Add(int64(bytes - s.bytes))
	s.bytes = bytes
	return used <= int64(s.of.Limit) || bytes <= firstScan
}

// Share counts the state against a budget for its lifetime.
func (s *State) Share(b *Budget) {
	s.share = &share{of: b}
	runtime.AddCleanup(s, func(own *share) { own.set(0) }, s.share)
}

// Quota aborts the next run before its total allocations, live or not, exceed bytes. Memory that the embedder holds for
// it counts too. 0 means no quota.
func (s *State) Quota(bytes int) {
	if bytes > 0 {
		s.quota = s.total + bytes
		s.schedule(s.nextScan)
	}
}

// schedule sets the allocation total that triggers the next scan.
func (s *State) schedule(at int) {
	s.nextScan, s.check = at, at
	if s.quota > 0 {
		s.check = min(at, s.quota)
	}
}

// QuotaExceeded reports whether the quota aborted the run.
func (s *State) QuotaExceeded() bool { return s.quotaExceeded }

// Allocated returns the total bytes that scripts have allocated in the state.
func (s *State) Allocated() int { return s.total }

// charge accounts for n bytes that were just allocated, or for a small allocation that is about to happen.
func (s *State) charge(n int) {
	s.pace()
	s.total += n
	if s.total > s.check {
		s.measure(0)
	}
}

// A run yields after every yieldSteps, once it has taken quickSteps.
const quickSteps, yieldSteps = 1 << 16, 1 << 9

// pace is called for each value that is allocated, scanned or rehashed. A script with many values keeps the garbage
// collector busy on the other processors, and clients would wait for the end of either's time slice.
func (s *State) pace() {
	s.steps++
	if s.steps%yieldSteps == 0 && s.steps >= quickSteps {
		runtime.Gosched()
	}
}

// Reserve must be called before allocating n bytes at once. It aborts the script if they would exceed the limit.
func (s *State) Reserve(n int) {
	s.pace()
	if s.total+n > s.check {
		s.measure(n)
	}
	s.total += n
}

// HoldOutside sets how many bytes the embedder holds for the script. It aborts the script if that exceeds the limit.
func (s *State) HoldOutside(bytes int) {
	grown := bytes - s.outside
	s.outside = bytes
	s.charge(max(0, grown))
}

// measure computes the live memory, and aborts the script if that plus wanted exceeds a limit.
func (s *State) measure(wanted int) {
	held := wanted + s.outside
	if held > s.limit {
		s.running.End(NoMemory)
	}
	if s.quota > 0 && s.total+wanted > s.quota {
		s.quotaExceeded = true
		s.running.End(NoMemory)
	}
	held += s.held()
	if held > s.limit || (s.share != nil && !s.share.set(held)) {
		s.running.End(NoMemory)
	}
	s.schedule(s.total + wanted + max(firstScan, min(held, (s.limit-held)/2)))
}

// renewMemory resets the accounting for a new run. Kept values accumulate across runs, so a state that has any keeps
// counting.
func (s *State) renewMemory() {
	s.outside, s.quota, s.quotaExceeded, s.steps = 0, 0, false, 0
	switch {
	case s.roots == nil:
		s.nextScan = s.total + firstScan
	case s.nextScan != s.nextScanAtRenewal: // the last scan included values that only the last run held
		s.keptBytes = s.held()
		s.nextScan = s.total + max(firstScan, min(s.keptBytes, (s.limit-s.keptBytes)/2))
	}
	s.nextScanAtRenewal, s.check = s.nextScan, s.nextScan
	if s.share != nil && s.share.bytes != s.keptBytes {
		s.share.set(s.keptBytes)
	}
}

// held returns the size in bytes of all values reachable from scripts.
func (s *State) held() int {
	w := s.newScanner()
	w.add(s.Globals.value())
	for t := s.running; t != nil; t = t.resumer {
		w.add(t.value())
	}
	w.add(s.main.value())
	for _, v := range s.roots {
		w.add(v)
	}
	for v, ok := w.next(); ok; v, ok = w.next() {
		s.pace()
		w.visit(v)
	}
	return w.bytes
}

type scanner struct {
	s       *State
	seen    map[unsafe.Pointer]struct{} // long strings and programs
	pending []Value
	bytes   int
}

func (s *State) newScanner() *scanner {
	s.scanID++
	return &scanner{s: s, seen: map[unsafe.Pointer]struct{}{}}
}

// next pops a value that has been reached but not yet visited.
func (w *scanner) next() (v Value, ok bool) {
	if len(w.pending) == 0 {
		return Nil, false
	}
	v, w.pending = w.pending[len(w.pending)-1], w.pending[:len(w.pending)-1]
	return v, true
}

// once counts the bytes at an address, unless this scan already has.
func (w *scanner) once(p unsafe.Pointer, bytes int) {
	if _, ok := w.seen[p]; !ok {
		w.seen[p] = struct{}{}
		w.bytes += bytes
	}
}

// add records a reachable value. Each is visited once.
func (w *scanner) add(v Value) {
	w.s.pace()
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
	if *mark != w.s.scanID {
		*mark = w.s.scanID
		w.pending = mem.Push(w.pending, v)
	}
}

func (w *scanner) addAll(values []Value) {
	for _, v := range values {
		w.add(v)
	}
}

func (w *scanner) visit(v Value) {
	switch v.Kind() {
	case KindTable:
		t := v.table()
		w.bytes += tableBytes + len(t.arr)*valueBytes + len(t.nodes)*nodeBytes
		if t.meta != nil {
			w.add(t.meta.value())
		}
		w.addAll(t.arr)
		for i := range t.nodes {
			w.add(t.nodes[i].key) // even for a removed entry, whose node still references the key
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

// visitThread counts the stack up to its high-water mark, because values left by returned calls stay alive.
func (w *scanner) visitThread(t *Thread) {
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
