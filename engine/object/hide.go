package object

// Without returns a view of o that hides the named cells; names must be sorted. It is only for reading: the hidden
// cells still exist, and o.Context covers them.
func (o *Object) Without(names []CellName) *Object {
	if len(names) == 0 {
		return o
	}
	gone := make([]Cell, len(names))
	for i, name := range names {
		gone[i].Name = name
	}
	out := o.With(gone)
	out.Birth = o.Birth
	return out
}

// Hidden is the elements of an external tree that a view leaves out, if they are too many to list for each command. At
// least one element of their type is not hidden.
type Hidden struct {
	Kind Kind
	// Has reports whether a cell of that type is hidden.
	Has func(*Cell) bool
	// Count returns their number, and may be slow the first time.
	Count func() int64
}

// Hiding is Without for the elements of h.
func (o *Object) Hiding(h *Hidden) *Object {
	out, k := *o, *o.Outline
	out.Outline, k.Hidden = &k, h
	return &out
}

// hides reports whether a cell is hidden. h may be nil.
func (h *Hidden) hides(c *Cell) bool { return h != nil && c.Name.Kind() == h.Kind && h.Has(c) }

// skip returns a visitor that passes on the cells that are not hidden. h may be nil.
func (h *Hidden) skip(visit func(*Cell) bool) func(*Cell) bool {
	if h == nil {
		return visit
	}
	return func(c *Cell) bool { return h.hides(c) || visit(c) }
}
