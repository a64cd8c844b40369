package view

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// ahead is what a view has found of the keys that its next bodies will read, in order.
type ahead struct {
	found []cache.Sought
	next  int
	cells lookup.CellsAhead
}

// add adds one more key.
func (a *ahead) add(key object.Key) bool {
	a.found = append(a.found, cache.Sought{Key: key})
	return true
}

// take returns the record of a key if it is the next that was expected, and cached.
func (a *ahead) take(key object.Key) cache.Record {
	if a.next == len(a.found) || a.found[a.next].Key != key {
		return nil
	}
	a.next++
	return a.found[a.next-1].Record
}

func (a *ahead) clear() {
	clear(a.found)
	a.found, a.next = a.found[:0], 0
}

// expect looks up the keys of tasks that the view is about to run. What they find may be as old as this call.
func (v *View) expect(reads []read) {
	a := &v.ahead
	a.clear()
	var in collection
	for _, r := range reads {
		for _, t := range r.tasks {
			if body, ok := t.Body.(txn.Keyed); ok {
				body.Keys(v.expected)
			}
			if body, ok := t.Body.(txn.Pointed); ok {
				v.expectElement(body, &in)
			}
		}
	}
	v.all.base.Cache.GetAll(a.found)
	a.cells.Approach(v.all.base.Cache)
	a.cells.Clear()
}

// collection is the key whose members or fields the last bodies have named.
type collection struct {
	key   object.Key
	times int
	rows  row.Generation // zero when its cells are not known to be in rows
	kind  object.Kind
}

// expectElement names the member or field of a body, from the second body on a key on. For a single one the header would be decoded twice, for little gain.
func (v *View) expectElement(body txn.Pointed, in *collection) {
	key, name, ok := body.Element()
	if !ok {
		return
	}
	if key != in.key {
		*in = collection{key: key}
	}
	if in.times++; in.times == 2 {
		in.rows, in.kind = v.rowsOf(key)
	}
	if in.rows.At != 0 {
		v.ahead.cells.AddElement(in.rows, in.kind, name)
	}
}

// rowsOf is where the cells of a cached key are, and its type. It is zero for any key without cells in rows.
func (v *View) rowsOf(key object.Key) (g row.Generation, of object.Kind) {
	r := v.all.base.Cache.Get(key)
	if r == nil {
		return g, of
	}
	if _, long := row.PiecesOf(r.Row()); long {
		return g, of
	}
	o, err := v.all.base.Keys.DecodeIn(r, v.objects.Room())
	if err != nil || o == nil || o.Outline == nil {
		return g, of // the body meets the error
	}
	return row.Generation{Slot: key.Slot(), At: o.Outline.Generation}, o.Kind()
}
