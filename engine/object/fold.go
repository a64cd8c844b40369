package object

import "slices"

// Fold merges the changes so far into the object that Object returns, so that later commands pay only for their own
// changes. take applies the changed cells, which are in name order; those without versions are removed. Earlier results
// of Object become invalid.
//
// It does nothing if only a few cells were touched, because revisiting them is cheaper.
func (e *Edit) Fold(take func(o *Object, changed []Cell, in *Arena) *Object) {
	switch {
	case e.folded == nil && len(e.changed) < fewCells:
		return
	case e.folded == nil:
		start := e.base
		if e.cleared {
			start = &Object{Context: e.base.Context}
		}
		e.folded = take(start, e.sorted(), e.arena)
	case len(e.since) > 0:
		e.folded = take(e.folded, e.touchedSince(), e.arena)
	}
	e.since, e.view = e.since[:0], nil
}

// touchedSince returns the cells that were touched after the last Fold, in name order.
func (e *Edit) touchedSince() []Cell {
	slices.Sort(e.since)
	e.since = slices.Compact(e.since)
	touched := e.arena.Cells(len(e.since))[:len(e.since)]
	for i, at := range e.since {
		touched[i] = e.changed[at]
	}
	return e.arranged(touched)
}

// With returns o with the changed cells, which must be in name order. Those without versions are removed.
func (o *Object) With(changed []Cell) *Object { return (*Arena)(nil).With(o, changed) }

// With is Object.With in the arena.
func (a *Arena) With(o *Object, changed []Cell) *Object {
	out := a.newObject()
	out.Context = o.Context
	out.Cells, out.Outline = a.cellsWith(o, changed)
	return out
}

// cellsWith returns the Cells and Outline of With.
func (a *Arena) cellsWith(o *Object, changed []Cell) ([]Cell, *Outline) {
	cells, inline, inTree := o.Cells, changed, []Cell(nil)
	if o.Outline != nil {
		inline, inTree = Part(changed)
	}
	if len(inline) > 0 {
		cells = appendMerged(a.Cells(len(cells)+len(inline)), cells, inline, false)
	}
	return o.Outline.with(cells, inTree)
}
