package runs

import (
	"slices"

	"github.com/tidwall/btree"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Run is a part of an object's rows in memory: all that are in the store from one name to another, without a gap. A
// client that uses a list as a queue takes its elements from an end one by one. It finds the next ones here, and not
// behind a seek for each. Walks that go on where the last one was make runs, and runs follow each commit.
type Run struct {
	low, high object.CellName // names from low on, below high
	rows      btree.Map[object.CellName, []causal.Version]
	bytes     int
	back      bool  // the last walk was downwards
	read      reach // with which it was read for walks; zero for other runs
	draws     int   // random elements that are still to be drawn from it
	most      int   // rows from which on it is cut to a half
	mostBytes int
	idle      int // commits that changed the object since a walk came through
}

const (
	// runGrowth is how many times longer a run gets before it is cut to a half.
	runGrowth = 4
	// runIdle is how many commits a run follows without being used.
	runIdle = 16
	// runsBytes bounds the runs of a shard.
	runsBytes = 4 << 20
	// runsOfOne bounds the runs of one object: two ends, of elements and of their order.
	runsOfOne = 4
	// rowCost is what a row costs besides its bytes.
	rowCost = 128
	// runAfter is the number of walks after each other that lets a run be made.
	runAfter = 3
)

// Extent is where the run begins, where it ends, and how many bytes it counts for.
func (r *Run) Extent() (low, high object.CellName, bytes int) { return r.low, r.high, r.bytes }

// covers reports whether a walk upwards from a name can begin in the run.
func (r *Run) covers(name object.CellName) bool { return r.low <= name && name < r.high }

// coversBelow reports whether a walk downwards from below a name can.
func (r *Run) coversBelow(name object.CellName) bool { return r.low < name && name <= r.high }

func (r *Run) set(name object.CellName, versions []causal.Version) {
	before, had := r.rows.Set(name, versions)
	if had {
		r.bytes -= RowSize(name, before)
	}
	r.bytes += RowSize(name, versions)
}

func (r *Run) remove(name object.CellName) {
	if before, had := r.rows.Delete(name); had {
		r.bytes -= RowSize(name, before)
	}
}

func RowSize(name object.CellName, versions []causal.Version) int {
	return rowCost + (&object.Cell{Name: name, Versions: versions}).Size()
}

// cut makes the run shorter, at the end that the last walk came to last.
func (r *Run) cut() {
	defer func() { r.draws = min(r.draws, r.rows.Len()/drawsOf) }()
	for r.rows.Len() > r.most/2 || r.bytes > r.mostBytes && r.rows.Len() > 1 {
		if r.back {
			name, versions, _ := r.rows.PopMin()
			r.low, r.bytes = name+"\x00", r.bytes-RowSize(name, versions)
		} else {
			name, versions, _ := r.rows.PopMax()
			r.high, r.bytes = name, r.bytes-RowSize(name, versions)
		}
	}
}

// nearRows are the runs of one object, and the trail of its last walks.
type nearRows struct {
	runs        []*Run // no two cover a name
	first, last object.CellName
	walks       int
	round       int   // rows at the beginning that are to be drawn from next
	used        int64 // the tick of the shard when rows were last read
}

// Each visits what is in memory: the rows of a generation between two names. bytes is what the run counts for.
func (s *Applier) Each(visit func(at causal.Time, r *Run)) (bytes int) {
	for at, n := range s.of {
		for _, r := range n.runs {
			visit(at, r)
		}
	}
	return s.bytes
}

// follows notes a walk that began at a name, and reports whether so many have come one after the other that the next is
// likely to as well.
func (n *nearRows) follows(at object.CellName) bool {
	if n.walks > 0 && min(n.first, n.last) <= at && at <= max(n.first, n.last)+"\x00" {
		n.walks++
	} else {
		n.walks = 1
	}
	n.first, n.last = at, at
	return n.walks >= runAfter
}

// Change is what a batch has done to the rows of one object.
type Change struct {
	Dropped []row.Generation // of cells that were cleared
	Adopted causal.Time      // a generation that the object has got; 0 in most
	Of      causal.Time      // the generation of Rows
	// Rows are those that are different now, nil when there are none. A row without versions is gone.
	Rows   *btree.Map[object.CellName, []causal.Version]
	Cut    bool            // rows have gone that are not among Rows
	Fresh  bool            // nothing of the generation was in the store
	Before *object.Outline // as the store had it; nil when fresh
}

// some reports whether rows have changed.
func (c *Change) some() bool { return c.Rows != nil && c.Rows.Len() > 0 }

// Walk walks over rows of the store.
type Walk func(bounds row.Bounds, walk disk.Walk, visit func(*object.Cell) bool)

// Applier has the runs of a shard's objects. It belongs to the shard's applier.
type Applier struct {
	Walk  Walk                      // must be set
	of    map[causal.Time]*nearRows // by generation
	bytes int
	Made  int // how many runs there have been
	tick  int64
	cells []object.Cell // room for those of a read
}

// runsFor bounds the objects of which anything is noted.
const runsFor = 1024

// noted is what is known of an object that rows are read of.
func (s *Applier) noted(g row.Generation) *nearRows {
	n := s.of[g.At]
	if n == nil {
		if len(s.of) >= runsFor {
			s.forgetOne()
		}
		if s.of == nil {
			s.of = map[causal.Time]*nearRows{}
		}
		n = &nearRows{}
		s.of[g.At] = n
	}
	s.tick++
	n.used = s.tick
	return n
}

// forgetOne gives up the runs of an object, of some that one whose rows have not been read for longest.
func (s *Applier) forgetOne() {
	var oldest causal.Time
	looked, least := 0, int64(0)
	for at, n := range s.of {
		if looked == 0 || n.used < least {
			oldest, least = at, n.used
		}
		if looked++; looked == mayGo {
			break
		}
	}
	s.forget(oldest)
}

func (s *Applier) forget(at causal.Time) {
	if n := s.of[at]; n != nil {
		for _, r := range n.runs {
			s.bytes -= r.bytes
		}
		delete(s.of, at)
	}
}

// keep adds a run, in place of those that it meets.
func (s *Applier) keep(n *nearRows, r *Run) {
	s.Made++
	kept := n.runs[:0]
	for _, other := range n.runs {
		if other.high <= r.low || r.high <= other.low {
			kept = append(kept, other)
		} else {
			s.bytes -= other.bytes
		}
	}
	if n.runs = append(kept, r); len(n.runs) > runsOfOne {
		s.give(n, slices.MaxFunc(n.runs, func(a, b *Run) int { return a.idle - b.idle }))
	}
	s.bytes += r.bytes
}

// Upwards visits the rows of an object from a name on, those of the store.
func (s *Applier) Upwards(g row.Generation, from object.CellName, visit func(*object.Cell) bool) {
	s.walkNear(g, from, false, visit)
}

// Downwards visits the rows below a name, in falling order.
func (s *Applier) Downwards(g row.Generation, before object.CellName, visit func(*object.Cell) bool) {
	s.walkNear(g, before, true, visit)
}

func (s *Applier) walkNear(g row.Generation, at object.CellName, back bool, visit func(*object.Cell) bool) {
	n := s.noted(g)
	var spent reach
	passed := 0
	counted := func(c *object.Cell) bool {
		passed++
		return visit(c)
	}
	for r := s.runAt(n, g, at, back, spent); r != nil; r = s.runAt(n, g, at, back, spent) {
		next, last := r.high, endOf(r.low)
		if back {
			next, last = r.low, startOf(r.low)
		}
		if !r.Each(at, back, counted) || next == last {
			return
		}
		if at, spent = next, r.read; passed >= firstRows/2 {
			spent = reach{} // one long walk, which may not come again
		}
	}
	walk := disk.Walk((*disk.Iterator).Cells)
	if back {
		walk = (*disk.Iterator).CellsBack
	}
	s.Walk(g.WalkAt(at), walk, n.trail(visit))
}

// Each visits the rows of the run from a name on, or those below it in falling order, and reports whether visit wants
// more.
func (r *Run) Each(at object.CellName, back bool, visit func(*object.Cell) bool) (more bool) {
	more = true
	var cell object.Cell
	step := func(name object.CellName, versions []causal.Version) bool {
		if back && name == at {
			return true
		}
		cell = object.Cell{Name: name, Versions: versions}
		more = visit(&cell)
		return more
	}
	if back {
		r.rows.Descend(at, step)
	} else {
		r.rows.Ascend(at, step)
	}
	return more
}

// startOf and endOf bound the names that a walk from one can come to.
func startOf(name object.CellName) object.CellName {
	if name.Local() {
		return object.LocalBegin
	}
	return ""
}

func endOf(name object.CellName) object.CellName {
	if name.Local() {
		return object.LocalEnd
	}
	return object.CellsEnd
}

// runAt is the run that a walk can begin in, nil when there is none and it is not worth while to make one. spent is the
// reach of a run that short walks have used up and that ends there, else zero.
func (s *Applier) runAt(n *nearRows, g row.Generation, at object.CellName, back bool, spent reach) *Run {
	for _, r := range n.runs {
		if r.covers(at) && !back || back && r.coversBelow(at) {
			r.idle, r.back = 0, back
			return r
		}
	}
	switch {
	case spent.rows > 0:
		return s.makeRun(n, g, at, back, s.next(spent))
	case n.follows(at):
		return s.makeRun(n, g, at, back, reach{firstRows, firstBytes})
	}
	return nil
}

// give gives a run up.
func (s *Applier) give(n *nearRows, r *Run) {
	if i := slices.Index(n.runs, r); i >= 0 {
		n.runs = slices.Delete(n.runs, i, i+1)
		s.bytes -= r.bytes
	}
}

// trail is visit that notes what it comes to.
func (n *nearRows) trail(visit func(*object.Cell) bool) func(*object.Cell) bool {
	rows := 0
	return func(c *object.Cell) bool {
		if rows++; rows <= trailRows {
			n.last = c.Name
		}
		return visit(c)
	}
}

// trailRows is how far a walk is noted: a walk that takes the element at an end away finds that and the next.
const trailRows = 2

// Stored looks a row up that a run tells of.
func (s *Applier) Stored(g row.Generation, name object.CellName) (versions []causal.Version, known bool) {
	if n := s.of[g.At]; n != nil {
		for _, r := range n.runs {
			if r.covers(name) {
				versions, _ = r.rows.Get(name)
				return versions, true
			}
		}
	}
	return nil, false
}

// Beside is the row next to a name, above it or with back below. It is false where no run tells of that row.
func (s *Applier) Beside(g row.Generation, name object.CellName, back bool) (next object.Cell, known bool) {
	if s.of[g.At] == nil {
		return next, false
	}
	step := func(other object.CellName, versions []causal.Version) bool {
		next, known = object.Cell{Name: other, Versions: versions}, other != name
		return !known
	}
	for _, r := range s.noted(g).runs {
		if !r.covers(name) {
			continue
		}
		if r.idle, r.back = 0, back; back {
			r.rows.Descend(name, step)
		} else {
			r.rows.Ascend(name, step)
		}
	}
	return next, known
}

// Follow brings the runs up to date with what a batch has committed.
func (s *Applier) Follow(c *Change) {
	for _, g := range c.Dropped {
		s.forget(g.At)
	}
	if c.Adopted != 0 {
		s.forget(c.Adopted) // they tell of the rows without what the batch has changed
	}
	if c.Cut {
		s.forget(c.Of)
	}
	if !c.some() || c.Fresh {
		return
	}
	n := s.of[c.Of]
	if n == nil || len(n.runs) == 0 {
		return
	}
	kept := n.runs[:0]
	for _, r := range n.runs {
		s.bytes -= r.bytes
		if r.idle++; r.idle > runIdle {
			continue
		}
		r.take(c)
		kept = append(kept, r)
		s.bytes += r.bytes
	}
	clear(n.runs[len(kept):])
	n.runs = kept
	for s.bytes > runsBytes && len(s.of) > 0 {
		s.forgetOne()
	}
}

// take brings the run up to date with what a batch has changed.
func (r *Run) take(c *Change) {
	r.widen(c.Before)
	c.Rows.Ascend(r.low, func(name object.CellName, versions []causal.Version) bool {
		switch {
		case name >= r.high:
			return false
		case len(versions) == 0:
			r.remove(name)
		default:
			r.set(name, slices.Clone(versions)) // they live as long as the batch
		}
		return true
	})
	if r.rows.Len() > r.most || r.bytes/2 > r.mostBytes {
		r.cut()
	}
}

// widen lets the run go beyond an end of the elements where there is nothing more, for it to have what is added there.
func (r *Run) widen(before *object.Outline) {
	if len(r.low) == 0 {
		return
	}
	prefix := r.low[:1]
	if r.low.Local() {
		if len(r.low) < 2 {
			return
		}
		prefix = r.low[:2]
	}
	c := before.Known(object.Kind(prefix[len(prefix)-1]))
	if c == nil || c.Low == "" || r.low.Local() == c.Named() {
		return
	}
	if r.low <= prefix+object.CellName(c.Low) {
		r.low = min(r.low, prefix+"\x00")
	}
	above := prefix[:len(prefix)-1] + object.CellName([]byte{prefix[len(prefix)-1] + 1})
	if r.high >= prefix+object.CellName(c.High) {
		r.high = max(r.high, above)
	}
}
