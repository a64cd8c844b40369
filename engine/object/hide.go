package object

import (
	"slices"
)

// Without returns a view of o that hides the named cells; names must be sorted. It is only for reading: the hidden
// cells still exist, and o.Context covers them.
func (o *Object) Without(names []CellName) *Object {
	if len(names) == 0 {
		return o
	}
	hidden := func(name CellName) bool {
		_, ok := slices.BinarySearch(names, name)
		return ok
	}
	out := &Object{Context: o.Context, Outline: o.Outline, Birth: o.Birth}
	out.Cells = slices.DeleteFunc(slices.Clone(o.Cells), func(c Cell) bool { return hidden(c.Name) })
	if o.Outline == nil {
		return out
	}
	var gone []Cell
	for _, name := range names {
		if name.InTree() {
			gone = append(gone, Cell{Name: name})
		}
	}
	out.Cells, out.Outline = o.Outline.with(out.Cells, gone)
	return out
}
