package batch

import (
	"slices"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Deleting very many list elements one by one would take the shard as long as scanning them. They are usually adjacent,
// so one range deletion removes them without the shard visiting any.

// rangeDelete deletes the n list elements from first to last, inclusive.
type rangeDelete struct {
	first, last object.CellName
	n           int64
}

func (c *rangeDelete) has(name object.CellName) bool { return c.first <= name && name <= c.last }

// rangeDeleteDivisor sets the minimum size of a range deletion to MaxShardScan/rangeDeleteDivisor rows. Small ones do
// not pay, because every read checks each range deletion in a memtable.
const rangeDeleteDivisor = 16

// extractRangeDeletes replaces each sequence of at least minLen adjacent deleted list elements in an object's changes
// with a range deletion. The outline of the returned object excludes those elements.
func extractRangeDeletes(o *object.Object, minLen int) (*object.Object, []rangeDelete) {
	k := o.Outline
	first, end := firstOfKind(k.Changed, object.List), firstOfKind(k.Changed, object.List+1)
	known := k.Known(object.List)
	if end-first < minLen || known == nil {
		return o, nil
	}
	c := rangeFinder{
		minLen: minLen, changed: k.Changed[first:end], count: *known, bytes: k.Bytes,
		remainder: slices.Clone(k.Changed[:first]),
	}
	k.Rows.Each(c.changed[0].Name, c.visit)
	c.end()
	if len(c.ranges) == 0 {
		return o, nil
	}
	for i := range c.ranges {
		kind.NarrowList(k.Rows, &c.count, c.ranges[i].first, c.ranges[i].last)
	}
	out := *k
	out.Counts, out.Bytes = slices.Clone(k.Counts), c.bytes
	*out.Known(object.List) = c.count
	out.Counts = slices.DeleteFunc(out.Counts, func(n object.KindCount) bool { return n.Elements+n.Attributes == 0 })
	out.Changed = slices.Concat(c.remainder, c.changed[c.kept:], k.Changed[end:])
	left := *o
	left.Outline = &out
	return &left, c.ranges
}

// firstOfKind returns the index at which the cells of a type begin in a sorted slice.
func firstOfKind(cells []object.Cell, k object.Kind) int {
	at, _ := slices.BinarySearchFunc(cells, k,
		func(c object.Cell, k object.Kind) int { return int(c.Name.Kind()) - int(k) })
	return at
}

// rangeFinder finds range deletions by comparing stored rows with changed cells, both in name order.
type rangeFinder struct {
	minLen    int
	changed   []object.Cell
	next      int // index into changed
	begin     int // changed[begin:next] are adjacent deleted elements
	kept      int // changed[:kept] are in remainder or in a range
	remainder []object.Cell
	ranges    []rangeDelete

	count, trial     object.KindCount // counts without the ranges; trial also excludes changed[begin:next]
	bytes, lostSince int64
}

func (c *rangeFinder) visit(row *object.Cell) bool {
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

// end turns the current sequence of deleted elements into a range deletion, if it is long enough.
func (c *rangeFinder) end() {
	if n := c.next - c.begin; n >= c.minLen {
		c.count, c.bytes = c.trial, c.bytes-c.lostSince
		c.remainder = append(c.remainder, c.changed[c.kept:c.begin]...)
		c.ranges = append(c.ranges, rangeDelete{c.changed[c.begin].Name, c.changed[c.next-1].Name, int64(n)})
		c.kept = c.next
	}
	c.begin = c.next
}

// deleteRanges adds range deletions of stored rows. The batch must not have changed any of these rows.
func (r *Rows) deleteRanges(ranges []rangeDelete) {
	r.ranges = append(r.ranges, ranges...)
	w := r.Known(object.List)
	r.ranks.Change(object.List)
	if w == nil {
		return
	}
	w = w.Copy()
	for _, c := range ranges {
		w.Cut(string(c.first[1:]), string(c.last[1:]), c.n)
	}
	r.ranks.Hold(object.List, w)
}

func (r *Rows) inDeletedRange(name object.CellName) bool {
	for i := range r.ranges {
		if r.ranges[i].has(name) {
			return true
		}
	}
	return false
}

// skipDeletedForward moves the start of an ascending scan past a deleted range.
func (r *Rows) skipDeletedForward(from object.CellName) object.CellName {
	for i := range r.ranges {
		if r.ranges[i].has(from) {
			return r.ranges[i].last + "\x00"
		}
	}
	return from
}

// skipDeletedBackward moves the exclusive start of a descending scan below a deleted range.
func (r *Rows) skipDeletedBackward(before object.CellName) object.CellName {
	for i := range r.ranges {
		if c := &r.ranges[i]; c.first < before && before <= c.last+"\x00" {
			return c.first
		}
	}
	return before
}

// stageRangeDeletes adds the range deletions to a disk batch. They must precede the writes in those ranges.
func (r *Rows) stageRangeDeletes(out *disk.Batch) error {
	for i := range r.ranges {
		err := out.DeleteRange(r.AppendCell(nil, r.ranges[i].first), r.AppendCell(nil, r.ranges[i].last+"\x00"))
		if err != nil {
			return err
		}
	}
	return nil
}
