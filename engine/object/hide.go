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
