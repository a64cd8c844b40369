package runs

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Readers has runs for commands that read beside the applier. What they walk over again and again they find in memory,
// and not behind an iterator over all levels of the store. A run that they see never changes: the applier puts another
// in its place.
//
//  1. A walk at a place where the last ones were keeps what it comes to, and offers it to the applier.
//  2. The applier takes the offer, unless the object has been written since.
//  3. Before a commit that changes rows of the object, its runs are hidden. After it, when the hot cache has the new
//     header, they are shown again, with the changes.
//
// So runs that can be seen are as of the last commit of their object, and never older than a header that was read
// before. A walk that leaves them goes on in the store only if they are what is shown still, and so of the same moment;
// else its body begins again.
type Readers struct {
	mu    sync.RWMutex // guards of, which the applier alone changes
	of    map[causal.Time]*Shown
	bytes atomic.Int64

	offering sync.Mutex // guards offers
	offers   []offer
	offered  atomic.Bool // there are any

	// trails are where the last walks were, by generation and direction. Those that meet take turns.
	trails [64]Trail
}

// Shown are the runs of one object.
type Shown struct {
	shown atomic.Pointer[[]*Run] // nil while a commit is under way, and when they have been given up
	used  atomic.Bool            // since the applier last looked
	runs  []*Run                 // of the applier
	bytes int64
	idle  int // commits that changed the object since a walk came through
}

const (
	// MostRows and readRunBytes bound a run for readers.
	MostRows     = 4096
	readRunBytes = 512 << 10
	// CachePart is the part of the hot cache that runs for readers get: one in so many bytes.
	CachePart = 16
	// MostBytes bounds that part.
	MostBytes = 64 << 20
	// ReadersAfter is the number of walks at one place after which the next makes a run.
	ReadersAfter = 2
	// mayGo is how many objects are looked at for one whose runs have not been used.
	mayGo = 8
)

// Trail is where the last walks over the rows of an object were.
type Trail struct {
	mu         sync.Mutex // guards the rest
	generation causal.Time
	back       bool
	low, high  object.CellName
	walks      int
}

func (s *Readers) Trail(at causal.Time, back bool) *Trail {
	i := uint64(at) * 0x9e3779b97f4a7c15 >> 59 << 1
	if back {
		i++
	}
	return &s.trails[i]
}

// Worn reports whether so many walks were at one place that the next is likely to be there.
func (t *Trail) Worn(at causal.Time, back bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.generation == at && t.back == back && t.walks >= ReadersAfter
}

// Note takes note of a walk between two names.
func (t *Trail) Note(at causal.Time, back bool, low, high object.CellName) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.generation == at && t.back == back && low <= t.high && t.low <= high {
		t.walks++
	} else {
		t.walks = 1
	}
	t.generation, t.back = at, back
	t.low, t.high = object.CellName(strings.Clone(string(low))), object.CellName(strings.Clone(string(high)))
}

// Each visits what is shown, and returns the bytes of all runs.
func (s *Readers) Each(visit func(at causal.Time, r *Run)) (bytes int) {
	for at, n := range s.of {
		for _, r := range *n.shown.Load() {
			visit(at, r)
		}
	}
	return int(s.bytes.Load())
}

// Find are the runs of an object, nil when there are none.
func (s *Readers) Find(g row.Generation) *Shown {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.of[g.At]
}

// offer is a run that a reader has read, with the last batch that had been committed before.
type offer struct {
	key  object.Key
	of   row.Generation
	run  *Run
	seen uint64
}

// mostOffers bounds those that wait. More are dropped.
const mostOffers = 16

// Offer offers a run of a key's rows to the applier.
func (s *Readers) Offer(key object.Key, of row.Generation, r *Run, seen uint64) {
	key.Name = strings.Clone(key.Name)
	s.offering.Lock()
	defer s.offering.Unlock()
	if len(s.offers) < mostOffers {
		s.offers = append(s.offers, offer{key, of, r, seen})
		s.offered.Store(true)
	}
}

// Offered reports whether any wait.
func (s *Readers) Offered() bool { return s.offered.Load() }

// Take has the applier show what was offered. current reports whether a key has not been written since a batch.
func (s *Readers) Take(current func(key object.Key, seen uint64) bool, most int64) {
	if !s.Offered() {
		return
	}
	s.offering.Lock()
	offers := s.offers
	s.offers = nil
	s.offered.Store(false)
	s.offering.Unlock()
	for _, o := range offers {
		if current(o.key, o.seen) {
			s.keep(o.of, o.run, most)
		}
	}
}

// keep shows a run, in place of those that it meets.
func (s *Readers) keep(g row.Generation, r *Run, most int64) {
	n := s.of[g.At]
	if n == nil {
		n = &Shown{}
		s.mu.Lock()
		if s.of == nil {
			s.of = map[causal.Time]*Shown{}
		}
		s.of[g.At] = n
		s.mu.Unlock()
	}
	var runs []*Run
	for _, other := range n.runs {
		if other.high <= r.low || r.high <= other.low {
			runs = append(runs, other)
		}
	}
	if runs = append(runs, r); len(runs) > runsOfOne {
		runs = runs[1:]
	}
	n.used.Store(true)
	s.show(n, runs)
	s.shrink(most)
}

func (s *Readers) show(n *Shown, runs []*Run) {
	bytes := int64(0)
	for _, r := range runs {
		bytes += int64(r.bytes)
	}
	s.bytes.Add(bytes - n.bytes)
	n.runs, n.bytes = runs, bytes
	n.shown.Store(&runs)
}

// forget gives up the runs of an object.
func (s *Readers) forget(at causal.Time) {
	if n := s.of[at]; n != nil {
		n.shown.Store(nil)
		s.bytes.Add(-n.bytes)
		s.mu.Lock()
		delete(s.of, at)
		s.mu.Unlock()
	}
}

// shrink gives up runs until they are no more bytes, those first that have not been used for a while.
func (s *Readers) shrink(most int64) {
	for s.bytes.Load() > most && len(s.of) > 0 {
		looked := 0
		var goes causal.Time
		for at, n := range s.of {
			goes = at
			if looked++; !n.used.Swap(false) || looked == mayGo {
				break
			}
		}
		s.forget(goes)
	}
}

// Size is how many bytes they take.
func (s *Readers) Size() int64 { return s.bytes.Load() }

// None reports whether there are no runs.
func (s *Readers) None() bool { return len(s.of) == 0 }

// Hide hides the runs of an object that a batch is about to change.
func (s *Readers) Hide(c *Change) {
	for _, g := range c.Dropped {
		s.forget(g.At)
	}
	if c.Adopted != 0 {
		s.forget(c.Adopted) // what follows knows of the key's former rows only
	}
	if c.Cut {
		s.forget(c.Of)
	}
	if c.some() {
		if n := s.of[c.Of]; n != nil {
			n.shown.Store(nil)
		}
	}
}

// Follow shows the runs of an object again that a batch has hidden, as it has left them.
func (s *Readers) Follow(c *Change, most int64) {
	if len(s.of) == 0 || !c.some() {
		return
	}
	n := s.of[c.Of]
	if n == nil {
		return
	}
	if n.idle++; n.used.Swap(false) {
		n.idle = 0
	}
	if n.idle > runIdle || c.Rows.Len() > MostRows {
		s.forget(c.Of)
		return
	}
	runs := make([]*Run, len(n.runs))
	for i, r := range n.runs {
		next := *r
		next.rows = *r.rows.Copy()
		next.take(c)
		runs[i] = &next
	}
	s.show(n, runs)
	s.shrink(most)
}

// Clear gives up all runs.
func (s *Readers) Clear() {
	for at := range s.of {
		s.forget(at)
	}
}

// Caught is what a walk comes to.
type Caught struct {
	Run
	full bool
}

// Catch begins a run at a name.
func Catch(at object.CellName, back bool) *Caught {
	c := &Caught{Run: Run{low: at, high: endOf(at), back: back, most: MostRows, mostBytes: readRunBytes}}
	if back {
		c.low, c.high = startOf(at), at
	}
	return c
}

// Add adds what the walk has come to.
func (c *Caught) Add(cell *object.Cell) {
	if c.full {
		return
	}
	c.full = c.rows.Len() == MostRows || c.bytes+RowSize(cell.Name, cell.Versions) > readRunBytes
	if !c.full {
		kept := cell.Clone()
		c.set(kept.Name, kept.Versions)
		return
	}
	c.endBefore(cell.Name)
}

// endBefore ends the run before a row that is not in it.
func (c *Caught) endBefore(name object.CellName) {
	if c.back {
		c.low = object.CellName(strings.Clone(string(name))) + "\x00"
	} else {
		c.high = object.CellName(strings.Clone(string(name)))
	}
}

// End is the run that the walk has come to, nil when that is empty. last is the row that it came to last, and stopped
// says that the walk may have gone on.
func (c *Caught) End(stopped bool, last object.CellName) *Run {
	if c == nil || c.rows.Len() == 0 {
		return nil
	}
	if stopped && !c.full {
		c.endAt(last)
	}
	return &c.Run
}

// endAt ends the run at its last row.
func (c *Caught) endAt(name object.CellName) {
	if c.back {
		c.low = object.CellName(strings.Clone(string(name)))
	} else {
		c.high = object.CellName(strings.Clone(string(name))) + "\x00"
	}
}

// Walk walks over runs as far as they go, and returns where that is and whether visit wants more.
func (n *Shown) Walk(
	shown *[]*Run, at object.CellName, back bool, visit func(*object.Cell) bool,
) (next object.CellName, more bool) {
	for {
		r := runOf(shown, at, back)
		if r == nil {
			return at, true
		}
		if !n.used.Load() {
			n.used.Store(true)
		}
		next, last := r.high, endOf(r.low)
		if back {
			next, last = r.low, startOf(r.low)
		}
		if !r.Each(at, back, visit) || next == last {
			return next, false
		}
		at = next
	}
}

// Look is what is shown now. It is another after each commit that changes rows of the object.
func (n *Shown) Look() *[]*Run { return n.shown.Load() }

// Stored looks a row up that a run tells of.
func (n *Shown) Stored(name object.CellName) (versions []causal.Version, known bool) {
	in := runOf(n.shown.Load(), name, false)
	if in == nil {
		return nil, false
	}
	versions, _ = in.rows.Get(name)
	return versions, true
}

// runOf is the run in which a walk can begin, nil when there is none.
func runOf(shown *[]*Run, at object.CellName, back bool) *Run {
	if shown == nil {
		return nil
	}
	for _, r := range *shown {
		if r.covers(at) && !back || back && r.coversBelow(at) {
			return r
		}
	}
	return nil
}
