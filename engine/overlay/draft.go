package overlay

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// A body of several commands sees what those before have changed. For a key that many of them change, that is a draft:
// an object whose cells are in rows in memory, over those that the key has in the store. A command costs what it
// touches there, as it does between bodies. Drafts are for reading: what the body has changed goes into the batch by
// its edits.

// draftCells is up to how many cells a draft has with the object. Collections of as many come in the order of their
// elements' changes: see kind.All.
const draftCells = 128

// Draft is an object with changed cells in it. o is void afterwards when it is a draft. See object.Edit.Fold.
func Draft(o *object.Object, changed []object.Cell) *object.Object {
	o = o.With(changed)
	k := o.Outline
	if k == nil {
		if len(o.Cells) <= draftCells {
			return o
		}
		inline, inRows := object.Part(o.Cells)
		if len(inRows) == 0 {
			return o
		}
		o, k = &object.Object{Context: o.Context, Cells: inline}, &object.Outline{Changed: inRows}
	}
	rows, ok := k.Rows.(*draftRows)
	if !ok {
		rows = &draftRows{under: k.Rows}
	}
	header, out := new(object.OutlineRoom).Begin(o, k, rows)
	for i := range k.Changed {
		c := &k.Changed[i]
		before := object.Cell{Name: c.Name, Versions: out.Stored(c.Name)}
		rows.set(c.Name, c.Versions, len(before.Versions) > 0)
		out.Replace(&before, c)
		kind.Derive(rows, out.Known(c.Name.Kind()), c.Name, before.Versions, c.Versions)
	}
	if out.Rest() > 0 {
		out.Settle(!header.Tombstone())
		header.Outline = out
	}
	return header
}

// draftRows are the rows of a draft.
type draftRows struct {
	Rows                                // what is different
	under  object.Rows                  // nil: nothing is there
	hidden map[object.CellName]struct{} // those of the changes that have a row under them
	counts Counts
}

// set changes a row. What is gone without a row under it leaves nothing: a queue would have to walk over it.
func (r *draftRows) set(name object.CellName, versions []causal.Version, there bool) {
	_, hides := r.hidden[name]
	if there && !hides && r.under != nil {
		if _, changed := r.Changes.Get(name); !changed {
			hides = true
			if r.hidden == nil {
				r.hidden = map[object.CellName]struct{}{}
			}
			r.hidden[name] = struct{}{}
		}
	}
	if len(versions) == 0 && !hides {
		r.Changes.Delete(name)
		return
	}
	r.Changes.Set(name, versions)
}

// Put writes a local row.
func (r *draftRows) Put(name object.CellName) { r.set(name, row.Derived, false) }

// Remove removes a local row.
func (r *draftRows) Remove(name object.CellName) { r.set(name, nil, true) }

// Versions reads a row.
func (r *draftRows) Versions(name object.CellName) []causal.Version {
	if versions, ok := r.Changes.Get(name); ok || r.under == nil {
		return versions
	}
	return r.under.Versions(name)
}

// Each visits the rows from a name on.
func (r *draftRows) Each(from object.CellName, visit func(*object.Cell) bool) {
	if r.under == nil {
		r.Rows.Each(from, visit)
		return
	}
	r.Over(from, func(visit func(*object.Cell) bool) { r.under.Each(from, visit) }, visit, visit)
}

// Back visits the rows below a name in falling order.
func (r *draftRows) Back(before object.CellName, visit func(*object.Cell) bool) {
	if r.under == nil {
		r.Rows.Back(before, visit)
		return
	}
	r.OverBack(before, func(visit func(*object.Cell) bool) { r.under.Back(before, visit) }, visit, visit)
}

// counted are rows under a draft that may have counts for ranks. They are not to be changed.
type counted interface {
	Known(object.Kind) *rank.Widths
}

// Count keeps the ranks of a type up to date with an element that is new or gone. Where the rows under the draft have
// ranks they are the beginning.
func (r *draftRows) Count(k object.Kind, spot string, added bool) {
	r.counts.Count(r, k, spot, added, r.known)
}

func (r *draftRows) known(k object.Kind) *rank.Widths {
	if rows, ok := r.under.(counted); ok {
		return rows.Known(k)
	}
	return nil
}

// Ranks are the counts as the body has left them.
func (r *draftRows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	if !r.counts.Changed(k) && r.under != nil {
		return r.under.Ranks(k)
	}
	w := r.counts.Of(k)
	if w == nil {
		w = kind.Ranks(r, k)
		r.counts.Hold(k, w)
	}
	return w, r, func() {}
}
