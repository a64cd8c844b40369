package object

import (
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
)

// Join merges the objects of two replicas. Either may be nil. a is this store's object, and the result keeps its birth,
// because a merge forgets no writes.
func Join(a, b *Object) *Object {
	b = b.Whole()
	switch {
	case b == nil:
		return a
	case a == nil:
		return &Object{Context: b.Context, Cells: b.Cells}
	case a.Context.Equal(b.Context):
		return a
	case a.Outline.External():
		return a.Outline.join(a, b)
	}
	cells := joinCells(a.Whole().Cells, a.Context, b.Cells, b.Context)
	return &Object{Context: a.Context.Merge(b.Context), Cells: cells, Birth: a.Birth}
}

// Join is like the function Join, but allocates nothing if b is a write that replaces all of own.
func (a *Arena) Join(own, b *Object) *Object {
	if b == nil || b.Outline != nil || (own != nil && !b.replaces(own)) {
		return Join(own, b)
	}
	o := a.newObject()
	o.Context, o.Cells = b.Context, b.Cells
	if own != nil {
		o.Birth = own.Birth
	}
	return o
}

// replaces reports whether o has seen all writes of an object, which has seen none of o's inline versions.
func (o *Object) replaces(old *Object) bool {
	for i := range o.Cells {
		for j := range o.Cells[i].Versions {
			if old.Context.Covers(o.Cells[i].Versions[j].Dot) {
				return false
			}
		}
	}
	return o.Context.CoversAll(old.Context)
}

// joinCells joins two sorted lists of cells name by name. A cell that one side lacks is joined with no versions.
func joinCells(a []Cell, aContext causal.Context, b []Cell, bContext causal.Context) []Cell {
	out := make([]Cell, 0, max(len(a), len(b)))
	add := func(name CellName, av, bv []causal.Version) {
		if v := causal.Join(av, aContext, bv, bContext); len(v) > 0 {
			out = append(out, Cell{Name: name, Versions: v})
		}
	}
	i, j := 0, 0
	for i < len(a) || j < len(b) {
		switch {
		case j == len(b) || i < len(a) && a[i].Name < b[j].Name:
			add(a[i].Name, a[i].Versions, nil)
			i++
		case i == len(a) || b[j].Name < a[i].Name:
			add(b[j].Name, nil, b[j].Versions)
			j++
		default:
			add(a[i].Name, a[i].Versions, b[j].Versions)
			i++
			j++
		}
	}
	return out
}

// replaceFactor is how many times fewer cells a newer object must have to replace the tree, instead of being compared
// with it cell by cell.
const replaceFactor = 4

// join is Join for an object a with outline k, and an object b whose cells are all inline. Only cells of the tree that
// end up different are recorded as changed.
func (k *Outline) join(a, b *Object) *Object {
	if b.replaces(a) || (b.Context.CoversAll(a.Context) && int64(len(b.Cells)) <= k.Rest()/replaceFactor) {
		return &Object{Context: b.Context, Cells: b.Cells, Birth: a.Birth}
	}
	inline, theirs := Part(b.Cells)
	out := &Object{Context: a.Context.Merge(b.Context), Birth: a.Birth}
	out.Cells = joinCells(a.Cells, a.Context, inline, b.Context)
	var changed []Cell
	compare := func(name CellName, own, their []causal.Version) {
		if v := causal.Join(own, a.Context, their, b.Context); !sameVersions(v, own) {
			changed = append(changed, Cell{Name: name, Versions: v})
		}
	}
	k.Each("", func(c *Cell) bool {
		for len(theirs) > 0 && theirs[0].Name < c.Name {
			compare(theirs[0].Name, nil, theirs[0].Versions)
			theirs = theirs[1:]
		}
		var their []causal.Version
		if len(theirs) > 0 && theirs[0].Name == c.Name {
			their, theirs = theirs[0].Versions, theirs[1:]
		}
		kept := c.Clone()
		compare(kept.Name, kept.Versions, their)
		return true
	})
	for i := range theirs {
		compare(theirs[i].Name, nil, theirs[i].Versions)
	}
	out.Cells, out.Outline = k.with(out.Cells, changed)
	return out
}

// Clone returns a copy that outlives the visit of a cell.
func (c *Cell) Clone() Cell {
	versions := make([]causal.Version, len(c.Versions))
	for i, v := range c.Versions {
		versions[i] = causal.Version{Dot: v.Dot, Payload: slices.Clone(v.Payload), Text: v.Text}
	}
	return Cell{Name: CellName([]byte(c.Name)), Versions: versions}
}

func sameVersions(a, b []causal.Version) bool {
	return slices.EqualFunc(a, b, func(x, y causal.Version) bool { return x.Dot == y.Dot })
}
