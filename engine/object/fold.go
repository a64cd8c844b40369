package object

import "slices"

// Fold has what the edit has touched so far become part of the object that Object shows, so that the next commands pay
// for their own changes alone. take makes the change: changed are cells in the order of their names, those without
// versions are gone. What Object has returned is void then.
//
// Few touched cells are left as they are: to look at them again costs less.
func (e *Edit) Fold(take func(o *Object, changed []Cell) *Object) {
	switch {
	case e.folded == nil && len(e.changed) < manyChanges:
		return
	case e.folded == nil:
		start := e.base
		if e.cleared {
			start = &Object{Context: e.base.Context}
		}
		e.folded = take(start, e.sorted())
	case len(e.since) > 0:
		e.folded = take(e.folded, e.touchedSince())
	}
	e.since = e.since[:0]
}

// touchedSince are the cells that were touched after the last Fold, in the order of their names.
func (e *Edit) touchedSince() []Cell {
	slices.Sort(e.since)
	e.since = slices.Compact(e.since)
	touched := make([]Cell, len(e.since))
	for i, at := range e.since {
		touched[i] = e.changed[at]
	}
	return e.arranged(touched)
}

// With is o with changed cells, which are in the order of their names. Those without versions are gone.
func (o *Object) With(changed []Cell) *Object {
	out := &Object{Context: o.Context}
	if o.Outline == nil {
		out.Cells = overlay(o.Cells, changed)
		return out
	}
	inline, inTree := Part(changed)
	out.Cells, out.Outline = o.Cells, o.Outline.with(inTree)
	if len(inline) > 0 {
		out.Cells = overlay(o.Cells, inline)
	}
	return out
}
