package lookup

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/ranks"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/runs"
)

// rows are the cells of an object that was read beside the appliers. Rows may be newer than the object; and they may
// be gone, when the key was cleared and the generation dropped. What holds then is what the key has become:
//
//  1. The view reads an object with generation 1.
//  2. The key is cleared and written again, with generation 2. The appliers publish that before generation 1 is
//     dropped.
//  3. The view does not find a cell, or opens an iterator. It looks at the object again, finds generation 2, and reads
//     there.
//
// When the object still has generation 1, nothing of it was dropped before that look. A key that was renamed takes its
// generation along, so what is found there may belong to another key by now: the same look tells.
type rows struct {
	ranks.Rows
	keys   *Keys
	key    object.Key
	record cache.Record // that of the object
	reader Reader
}

// Reader is who reads rows: a body that runs beside the appliers.
type Reader interface {
	// Fail takes the error of a row that could not be read.
	Fail(error)
	// Step is called for each row of a walk, and ends it when it returns false.
	Step() bool
	// MayWalk is asked before a walk over all elements.
	MayWalk() bool
	// MayRepeat reports whether what reads can begin again: Fail with ErrAgain has it do so.
	MayRepeat() bool
}

// ErrAgain ends a body that is to begin again: it has walked far, or what it has read is of several moments.
var ErrAgain = errors.New("many rows")

// patient reads outside of bodies.
type patient struct{ disk *disk.Disk }

func (p patient) Fail(err error) { p.disk.Fail(err) }
func (patient) Step() bool       { return true }
func (patient) MayWalk() bool    { return true }
func (patient) MayRepeat() bool  { return false }

// Versions reads a cell.
func (r rows) Versions(name object.CellName) []causal.Version {
	var versions []causal.Version
	if !row.Cacheable(name) {
		var known bool
		if versions, known = r.inRun(name); !known {
			versions = r.Rows.Versions(name)
		}
	} else {
		var err error
		if versions, err = r.keys.cell(r.Generation, name); err != nil {
			r.Fail(err)
			return nil
		}
	}
	if len(versions) > 0 && !r.keys.renamed.Load() {
		return versions
	}
	if now := r.replaced(); now != nil {
		if c := now.Cell(name); c != nil {
			return c.Versions
		}
		return nil
	}
	return versions
}

// inRun looks a cell up that a run tells of.
func (r rows) inRun(name object.CellName) (versions []causal.Version, known bool) {
	if n := r.keys.part(r.Slot).Reading.Find(r.Generation); n != nil {
		return n.Stored(name)
	}
	return nil, false
}

// Each visits the cells as they are at one moment.
func (r rows) Each(from object.CellName, visit func(*object.Cell) bool) {
	r.walk(from, false, visit)
}

// Back visits the cells as they are at one moment, in falling order.
func (r rows) Back(before object.CellName, visit func(*object.Cell) bool) {
	r.walk(before, true, visit)
}

// walk walks over the rows from a name on, or over those below it: first those that are in memory, then those in the
// store. A body that cannot begin again finds all of them in the store.
func (r rows) walk(at object.CellName, back bool, visit func(*object.Cell) bool) {
	step := func(c *object.Cell) bool { return r.reader.Step() && visit(c) }
	var n *runs.Shown
	if r.reader.MayRepeat() {
		n = r.keys.part(r.Slot).Reading.Find(r.Generation)
	}
	if n == nil {
		r.walkStore(at, back, step, func() bool { return true })
		return
	}
	shown := n.Look()
	if next, more := n.Walk(shown, at, back, step); more {
		r.walkStore(next, back, step, func() bool { return next == at || n.Look() == shown })
	}
}

// walkStore walks over the rows in the store, or over those that the key has now when they have been replaced. still
// reports whether what was visited before is what is there now; if not, the body is to begin again.
func (r rows) walkStore(at object.CellName, back bool, visit func(*object.Cell) bool, still func() bool) {
	part := r.keys.part(r.Slot)
	seen, bounds := part.Offers.Committed(), r.WalkAt(at)
	iter, err := r.Disk.Iter(bounds.First, bounds.End)
	if err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
		return
	}
	var caught *runs.Run
	now := r.replaced()
	switch {
	case !still():
		r.reader.Fail(ErrAgain)
		now = nil
	case now == nil:
		caught, err = r.walkRows(iter, bounds, part.Reading.Trail(r.At, back), at, back, visit)
	}
	if err = errors.Join(err, iter.Close()); err != nil {
		r.Fail(fmt.Errorf("read cells: %w", err))
		return
	}
	switch {
	case now != nil && back:
		rowsOf(now).Back(at, visit)
	case now != nil:
		rowsOf(now).Each(at, visit)
	case caught != nil:
		part.Reading.Offer(r.key, r.Generation, caught, seen)
		part.Wake()
	}
}

// walkRows walks with an iterator, and returns the rows if they are worth keeping.
func (r rows) walkRows(
	iter *disk.Iterator, bounds row.Bounds, trail *runs.Trail, at object.CellName, back bool, visit func(
		*object.Cell,
	) bool,
) (*runs.Run, error) {
	var caught *runs.Caught
	var err error
	if trail.Worn(r.At, back) && r.reader.MayRepeat() {
		caught = runs.Catch(at, back)
	}
	last, stopped := at, false
	step := func(c *object.Cell) bool {
		last = c.Name
		if caught != nil {
			caught.Add(c)
		}
		stopped = !visit(c)
		return !stopped
	}
	if back {
		err = iter.CellsBack(bounds, step)
	} else {
		err = iter.Cells(bounds, step)
	}
	trail.Note(r.At, back, min(at, last), max(at, last))
	return caught.End(stopped, last), err
}

// rowsOf are the rows that an object has, or would have.
func rowsOf(o *object.Object) object.Rows {
	if o.Outline != nil {
		return o.Outline.Rows
	}
	rows := &overlay.Rows{}
	_, inRows := object.Part(o.Cells)
	for i := range inRows {
		rows.Add(&inRows[i])
	}
	return rows
}

// replaced is the object as it is now, nil when its cells are still those of this generation.
func (r rows) replaced() *object.Object {
	record, err := r.keys.Load(r.key)
	if err == nil && &record[0] == &r.record[0] {
		return nil
	}
	if err == nil {
		var o *object.Object
		if o, err = r.keys.Decode(record); err == nil {
			switch {
			case o == nil:
				return &object.Object{}
			case o.Outline != nil && o.Outline.Generation == r.At:
				return nil
			}
			return r.keys.Attach(r.key, o, record, r.reader)
		}
	}
	r.Fail(err)
	return nil
}

// Attach lets an object that was found find its cells. record is what it was decoded from.
func (k *Keys) Attach(key object.Key, o *object.Object, record cache.Record, reader Reader) *object.Object {
	if o != nil && o.Outline != nil {
		stored := k.Rows(row.Generation{Slot: key.Slot(), At: o.Outline.Generation}, reader.Fail)
		o.Outline.Rows = rows{stored, k, key, record, reader}
	}
	return o
}

// Rows are the cells of a generation as they are in the store at each look.
func (k *Keys) Rows(g row.Generation, fail func(error)) ranks.Rows {
	return ranks.Rows{Rows: disk.Rows{Disk: k.disk, Generation: g, Fail: fail}, Held: &k.part(g.Slot).Ranks}
}

// Ranks are counts and the rows of their moment.
func (r rows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	if !r.Held.Have(r.At, k) && !r.reader.MayWalk() {
		return ranks.None()
	}
	w, rows, done := r.Rows.Ranks(k)
	if now := r.replaced(); now != nil {
		done()
		return rowsOf(now).Ranks(k)
	}
	return w, rows, done
}
