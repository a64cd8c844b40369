package batch

import (
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Elements that a body has removed by the hundred thousand would take the applier as long as the walk did. Most often they stood together.
// Storage removes the rows between two names as one change, and the applier looks at none of them.

// cut is all rows that there were from one name of a list's elements up to another, both included.
type cut struct {
	first, last object.CellName
	n           int64
}

func (c *cut) has(name object.CellName) bool { return c.first <= name && name <= c.last }

// cutsWithin has a cut be no less than one in so many of the rows that the applier walks over: reads look at each for as long as it is in a memtable.
const cutsWithin = 16

// cutRows takes elements of a list that have gone out of the changes of an object, where many stood together. What the object then knows of its rows
// is what they are without those.
func cutRows(o *object.Object, least int) (*object.Object, []cut) {
	k := o.Outline
	first, end := placeOf(k.Changed, object.List), placeOf(k.Changed, object.List+1)
	known := k.Known(object.List)
	if end-first < least || known == nil {
		return o, nil
	}
	c := cutter{least: least, changed: k.Changed[first:end], count: *known, bytes: k.Bytes, rest: slices.Clone(k.Changed[:first])}
	k.Rows.Each(c.changed[0].Name, c.visit)
	c.end()
	if len(c.cuts) == 0 {
		return o, nil
	}
	for i := range c.cuts {
		kind.NarrowList(k.Rows, &c.count, c.cuts[i].first, c.cuts[i].last)
	}
	out := *k
	out.Counts, out.Bytes = slices.Clone(k.Counts), c.bytes
	*out.Known(object.List) = c.count
	out.Counts = slices.DeleteFunc(out.Counts, func(n object.KindCount) bool { return n.Elements+n.Attributes == 0 })
	out.Changed = slices.Concat(c.rest, c.changed[c.kept:], k.Changed[end:])
	left := *o
	left.Outline = &out
	return &left, c.cuts
}

// placeOf is where the cells of a type begin among sorted ones.
func placeOf(cells []object.Cell, k object.Kind) int {
	at, _ := slices.BinarySearchFunc(cells, k, func(c object.Cell, k object.Kind) int { return int(c.Name.Kind()) - int(k) })
	return at
}

// cutter compares rows with changed cells, both in the order of their names.
type cutter struct {
	least   int
	changed []object.Cell
	next    int // among changed
	begin   int // of those that have gone without a gap, up to next
	kept    int // those before it are in rest, or cut
	rest    []object.Cell
	cuts    []cut

	count, trial     object.KindCount // without the cuts, and without what has gone since begin too
	bytes, lostSince int64
}

func (c *cutter) visit(row *object.Cell) bool {
	for c.next < len(c.changed) && c.changed[c.next].Name < row.Name { // there is no such row
		c.end()
		c.next++
		c.begin = c.next
	}
	if c.next == len(c.changed) {
		return false
	}
	if change := &c.changed[c.next]; change.Name != row.Name || len(change.Versions) > 0 {
		c.end()
		return true
	}
	if c.next == c.begin {
		c.trial, c.lostSince = c.count, 0
	}
	c.trial.Replace(row.Name, row.Versions, nil)
	c.lostSince += int64(row.Size())
	c.next++
	return true
}

// end makes a cut of what has gone without a gap, if it is much.
func (c *cutter) end() {
	if n := c.next - c.begin; n >= c.least {
		c.count, c.bytes = c.trial, c.bytes-c.lostSince
		c.rest = append(c.rest, c.changed[c.kept:c.begin]...)
		c.cuts = append(c.cuts, cut{c.changed[c.begin].Name, c.changed[c.next-1].Name, int64(n)})
		c.kept = c.next
	}
	c.begin = c.next
}

// cut has rows of the store removed. The batch has changed none of them.
func (r *Rows) cut(cuts []cut) {
	r.cuts = append(r.cuts, cuts...)
	w := r.Known(object.List)
	if r.ranks.Change(object.List); w == nil {
		return
	}
	w = w.Copy()
	for _, c := range cuts {
		w.Cut(string(c.first[1:]), string(c.last[1:]), c.n)
	}
	r.ranks.Hold(object.List, w)
}

func (r *Rows) isCut(name object.CellName) bool {
	for i := range r.cuts {
		if r.cuts[i].has(name) {
			return true
		}
	}
	return false
}

// behindCut is where a walk upwards from a name can begin as well.
func (r *Rows) behindCut(from object.CellName) object.CellName {
	for i := range r.cuts {
		if r.cuts[i].has(from) {
			return r.cuts[i].last + "\x00"
		}
	}
	return from
}

// beforeCut is where a walk downwards from below a name can begin as well.
func (r *Rows) beforeCut(before object.CellName) object.CellName {
	for i := range r.cuts {
		if c := &r.cuts[i]; c.first < before && before <= c.last+"\x00" {
			return c.first
		}
	}
	return before
}

// stageCuts adds the cuts to the batch, before what it writes there.
func (r *Rows) stageCuts(out *disk.Batch) error {
	for i := range r.cuts {
		if err := out.DeleteRange(r.AppendCell(nil, r.cuts[i].first), r.AppendCell(nil, r.cuts[i].last+"\x00")); err != nil {
			return err
		}
	}
	return nil
}
