package view

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// prefetch holds the records of the keys that a view's next functions will read, in order.
type prefetch struct {
	found []cache.Sought
	next  int
	cells lookup.CellsAhead
}

func (a *prefetch) add(key object.Key) bool {
	a.found = append(a.found, cache.Sought{Key: key})
	return true
}

// take returns a key's record if it is the next prefetched key and was found.
func (a *prefetch) take(key object.Key) cache.Record {
	if a.next == len(a.found) || a.found[a.next].Key != key {
		return nil
	}
	a.next++
	return a.found[a.next-1].Record
}

func (a *prefetch) clear() {
	clear(a.found)
	a.found, a.next = a.found[:0], 0
}

// prefetchReads looks up the keys of tasks that the view is about to run. The tasks may see data as old as this call.
func (v *View) prefetchReads(reads []read) {
	a := &v.prefetched
	a.clear()
	var in collection
	for _, r := range reads {
		for _, t := range r.tasks {
			if fn, ok := t.Func.(txn.Keyed); ok {
				fn.Keys(v.prefetchKey)
			}
			if fn, ok := t.Func.(txn.ElementKeyed); ok {
				v.prefetchElement(fn, &in)
			}
		}
	}
	v.all.base.Cache.GetAll(a.found)
	a.cells.Approach(v.all.base.Cache)
	a.cells.Clear()
}

// collection is the key whose members or fields the latest functions declared.
type collection struct {
	key   object.Key
	times int
	rows  row.Generation // zero unless its cells are known to be in rows
	kind  object.Kind
}

// prefetchElement prefetches a function's member or field, starting with the second consecutive function on a key. For
// a single one, decoding the header twice would outweigh the gain.
func (v *View) prefetchElement(fn txn.ElementKeyed, in *collection) {
	key, name, ok := fn.Element()
	if !ok {
		return
	}
	if key != in.key {
		*in = collection{key: key}
	}
	in.times++
	if in.times == 2 {
		in.rows, in.kind = v.rowsOf(key)
	}
	if in.rows.At != 0 {
		v.prefetched.cells.AddElement(in.rows, in.kind, name)
	}
}

// rowsOf returns the generation and type of a cached key, or zero values if it has no cells in rows.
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
		return g, of // the txn function will hit the same error
	}
	return row.Generation{Slot: key.Slot(), At: o.Outline.Generation}, o.Kind()
}
