package overlay

import (
	"iter"
	"maps"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
)

// Counts are those for the ranks of elements in rows that are being changed. They begin with those of the rows under
// them, where there are any, and follow each change. The zero value is that of rows without a change.
type Counts struct {
	widths  map[object.Kind]*rank.Widths
	changed map[object.Kind]bool // types whose elements were changed, without there being any counts in some cases
}

// Count takes note of an element that is new or gone. before are the counts from before the first change of the type,
// nil when there are none; they stay as they are.
func (c *Counts) Count(
	rows object.Rows, k object.Kind, spot string, added bool, before func(object.Kind) *rank.Widths,
) {
	if k == object.Stream {
		return // nobody asks for ranks there
	}
	switch w := c.changing(k, before); {
	case w == nil:
	case added:
		w.Insert(spot, kind.WalkOf(rows, k))
	default:
		w.Remove(spot)
	}
}

// Alter takes note of an element that holds something else. before is as for Count.
func (c *Counts) Alter(k object.Kind, spot string, before func(object.Kind) *rank.Widths) {
	if w := c.changing(k, before); w != nil {
		w.Alter(spot)
	}
}

// changing are the counts of a type that is about to change, nil when there are none.
func (c *Counts) changing(k object.Kind, before func(object.Kind) *rank.Widths) *rank.Widths {
	if !c.changed[k] {
		c.Change(k)
		if c.widths[k] == nil {
			if w := before(k); w != nil {
				c.Hold(k, w.Copy())
			}
		}
	}
	return c.widths[k]
}

// Change says that elements of a type were changed.
func (c *Counts) Change(k object.Kind) {
	if c.changed == nil {
		c.changed = map[object.Kind]bool{}
	}
	c.changed[k] = true
}

// Changed reports whether elements of a type were changed.
func (c *Counts) Changed(k object.Kind) bool { return c.changed[k] }

// Of are the counts of a type, nil when nobody has made any.
func (c *Counts) Of(k object.Kind) *rank.Widths { return c.widths[k] }

// Hold keeps counts that were made of the rows as they are.
func (c *Counts) Hold(k object.Kind, w *rank.Widths) {
	if c.widths == nil {
		c.widths = map[object.Kind]*rank.Widths{}
	}
	c.widths[k] = w
}

// None reports whether there is nothing to take note of.
func (c *Counts) None() bool { return len(c.changed)+len(c.widths) == 0 }

// AllChanged are the types whose elements were changed.
func (c *Counts) AllChanged() iter.Seq[object.Kind] { return maps.Keys(c.changed) }

// All are the counts that there are.
func (c *Counts) All() iter.Seq2[object.Kind, *rank.Widths] { return maps.All(c.widths) }
