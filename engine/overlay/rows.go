// Package overlay has rows of an object that are in memory, over those that are elsewhere. What a batch or a script has
// changed is such rows, until it is written.
//
// The package is pure.
package overlay

import (
	"github.com/tidwall/btree"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// Rows are the rows of an object that has none elsewhere, or those that have been changed.
type Rows struct {
	// Changes are the rows by their names. One without versions is gone.
	Changes btree.Map[object.CellName, []causal.Version]
}

// Versions reads a row.
func (r *Rows) Versions(name object.CellName) []causal.Version {
	versions, _ := r.Changes.Get(name)
	return versions
}

// Each visits the rows from a name on.
func (r *Rows) Each(from object.CellName, visit func(*object.Cell) bool) {
	r.Changes.Ascend(from, func(name object.CellName, versions []causal.Version) bool {
		if name.Local() != from.Local() {
			return false
		}
		return len(versions) == 0 || visit(&object.Cell{Name: name, Versions: versions})
	})
}

// Back visits the rows below a name in falling order.
func (r *Rows) Back(before object.CellName, visit func(*object.Cell) bool) {
	r.Changes.Descend(before, func(name object.CellName, versions []causal.Version) bool {
		if name == before {
			return true
		}
		if name.Local() != before.Local() {
			return false
		}
		return len(versions) == 0 || visit(&object.Cell{Name: name, Versions: versions})
	})
}

// Put writes a local row.
func (r *Rows) Put(name object.CellName) { r.Changes.Set(name, row.Derived) }

// Remove removes a local row.
func (r *Rows) Remove(name object.CellName) { r.Changes.Set(name, nil) }

// Count does nothing: ranks are made when they are asked for.
func (r *Rows) Count(object.Kind, string, bool) {}

// Alter does nothing, like Count.
func (r *Rows) Alter(object.Kind, string) {}

// Ranks counts the rows.
func (r *Rows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	return kind.Ranks(r, k), r, func() {}
}

// Add adds a cell, which must be new.
func (r *Rows) Add(c *object.Cell) {
	r.Changes.Set(c.Name, c.Versions)
	kind.Derive(r, nil, c.Name, nil, c.Versions)
}

// Over visits rows from a name on with the changes in their place. under walks over those rows; unchanged is called
// with them, and visit with the changes.
func (r *Rows) Over(
	from object.CellName, under func(func(*object.Cell) bool), visit, unchanged func(*object.Cell) bool,
) {
	changed := r.Changes.Iter()
	more := changed.Seek(from) && changed.Key().Local() == from.Local()
	stopped := false
	// changesBefore visits the changes below a name, or all that are left.
	changesBefore := func(name object.CellName, all bool) {
		for more && !stopped && (all || changed.Key() < name) {
			if v := changed.Value(); len(v) > 0 {
				stopped = !visit(&object.Cell{Name: changed.Key(), Versions: v})
			}
			more = changed.Next() && changed.Key().Local() == from.Local()
		}
	}
	under(func(c *object.Cell) bool {
		changesBefore(c.Name, false)
		if !stopped && !(more && changed.Key() == c.Name) {
			stopped = !unchanged(c)
		}
		return !stopped
	})
	changesBefore("", true)
}

// OverBack is Over for the rows below a name, in falling order.
func (r *Rows) OverBack(
	before object.CellName, under func(func(*object.Cell) bool), visit, unchanged func(*object.Cell) bool,
) {
	changed := r.Changes.Iter()
	var more bool
	if changed.Seek(before) {
		more = changed.Prev()
	} else {
		more = changed.Last()
	}
	more = more && changed.Key().Local() == before.Local()
	stopped := false
	changesAbove := func(name object.CellName) {
		for more && !stopped && changed.Key() > name {
			if v := changed.Value(); len(v) > 0 {
				stopped = !visit(&object.Cell{Name: changed.Key(), Versions: v})
			}
			more = changed.Prev() && changed.Key().Local() == before.Local()
		}
	}
	under(func(c *object.Cell) bool {
		changesAbove(c.Name)
		if !stopped && !(more && changed.Key() == c.Name) {
			stopped = !unchanged(c)
		}
		return !stopped
	})
	changesAbove("")
}
