package txn

import (
	"iter"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
)

// A store is standalone when no other store holds any of its data, as on a node without peers. Deletes then need no
// tombstone, and an object can move to another key with its context, because it will never be merged with that key's
// history.

// Standalone reports whether the function may rely on a standalone store. It is false in fallback tasks, and in
// functions with several commands, where the next command might change an object that one has moved.
func (access *Access) Standalone() bool {
	if declined := access.declineInPlace(); declined {
		return false
	}
	return access.standalone && !access.opts.ReadOnly && !access.opts.AnyFallback && !access.multiCommand
}

// Rename moves an object to another key of its slot, replacing what was there, and forgets the source. A tree stays in
// place, so it takes constant time. It reports false and does nothing if the store is not standalone or the task has
// already changed something.
func (access *Access) Rename(from, to object.Key) bool {
	o := access.movable(from, to)
	if o == nil {
		return false
	}
	access.assign(to, o)
	source := access.entry(from)
	access.replace(source, nil, renamed)
	source.Header.Tree = 0 // so that it is not dropped
	access.noteCopy(from, to, o)
	return true
}

// movable returns the object of from if it can move to another key as it is, and otherwise nil.
func (access *Access) movable(from, to object.Key) *object.Object {
	if !access.Standalone() || len(access.writes) > 0 || from == to || from.Slot() != to.Slot() {
		return nil
	}
	if o := access.Raw(from); access.failed == nil && o.Text() == nil {
		return o
	}
	return nil
}

// assign gives a key an object and its tree. A store that joins later and receives only this change detects that it
// misses the earlier ones.
func (access *Access) assign(to object.Key, o *object.Object) {
	dot, e := access.newDot(o), access.entry(to)
	given := &object.Object{Context: o.Context.With(dot), Cells: o.Cells, Outline: o.Outline, Birth: dot.Birth}
	access.replace(e, given, merged)
	access.UseReservedSpace()
	if o.Outline != nil {
		e.delta = object.AppendDelta(nil, &object.Delta{Base: o.Context, Dot: dot})
	}
}

// Duplicate copies an object with a tree to another key, without decoding the cells. It reports false and does nothing
// if the object has no tree, and where Rename does.
func (access *Access) Duplicate(from, to object.Key) bool {
	o := access.movable(from, to)
	if o == nil || o.Outline == nil {
		return false
	}
	if access.mayTouch(o.NumCells()) {
		access.build(to, o.Context, func(b *record.Builder) { b.CopyOf(o) })
		access.noteCopy(from, to, o)
	}
	return true
}

// BulkLoad replaces a key with a large collection, without holding its cells in memory. The cell names must be
// distinct. It reports false and does nothing if the store is not standalone.
func (access *Access) BulkLoad(key object.Key, cells iter.Seq2[object.CellName, []byte]) bool {
	if !access.Standalone() || len(access.writes) > 0 {
		return false
	}
	dot := access.newDot(nil)
	access.build(key, causal.Context{}.With(dot), func(b *record.Builder) {
		cell := object.Cell{Versions: []causal.Version{{Dot: dot}}}
		for cell.Name, cell.Versions[0].Payload = range cells {
			if err := b.Put(&cell); err != nil {
				return
			}
		}
	})
	return true
}

// build assigns a new tree to a key.
func (access *Access) build(key object.Key, context causal.Context, fill func(*record.Builder)) {
	b := record.NewBuilder(access.base.DB, key.Slot())
	access.writer.Own(b)
	fill(b)
	o, err := b.Object(context)
	if err != nil {
		access.fail(err)
		return
	}
	access.assign(key, o)
}
