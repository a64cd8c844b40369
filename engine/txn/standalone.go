package txn

import (
	"errors"
	"fmt"
	"iter"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A store is standalone when no other store holds any of its data, as on a node without peers. Deletes then need no
// tombstone, and an object can move to another key with its context, because it will never be merged with that key's
// history.

// Standalone reports whether the function may rely on a standalone store. It is false in fallback tasks, and in
// functions with several commands, where the next command might change an object that one has moved.
func (access *Access) Standalone() bool {
	return access.opts.Batch != nil && !access.opts.MultiCommand && access.base.Standalone()
}

// Rename moves an object to another key, replacing what was there, and forgets the source. Cells in rows stay in place,
// so it takes constant time. It reports false and does nothing if the store is not standalone or the task has already
// changed something.
func (access *Access) Rename(from, to object.Key) bool {
	o := access.movable(from, to)
	if o == nil {
		return false
	}
	access.base.Keys.Rename()
	if access.assign(to, o, access.opts.Batch.Of(from).Rows) {
		access.out.Merged = append(access.out.Merged, Merged{Key: from, Object: &object.Object{}, RowsMoved: true})
		access.noteCopy(from, to, o)
	}
	return true
}

// movable returns the object of from if it can move to another key as it is, and otherwise nil.
func (access *Access) movable(from, to object.Key) *object.Object {
	if !access.Standalone() || len(access.out.Edits)+len(access.out.Merged)+len(access.removed.keys) > 0 || from == to {
		return nil
	}
	o := access.Raw(from)
	access.Raw(to)
	if access.failed != nil || o.Text() != nil { // the blocks of a long string belong to one key
		return nil
	}
	return o
}

// assign gives a key an object and its rows. A store that joins later and receives only this change detects that it
// misses the earlier ones.
func (access *Access) assign(to object.Key, o *object.Object, rows *batch.Rows) bool {
	dot, err := access.base.NewDot(o, access.out.Now)
	if err != nil {
		access.fail(err)
		return false
	}
	given := &object.Object{Context: o.Context.With(dot), Cells: o.Cells, Outline: o.Outline, Birth: dot.Birth}
	m := Merged{Key: to, Object: given, Rows: batch.Given(rows)}
	if rows != nil {
		m.Delta = object.AppendDelta(nil, &object.Delta{Base: o.Context, Dot: dot})
	}
	access.out.Merged = append(access.out.Merged, m)
	return true
}

// Duplicate copies an object with cells in rows to another key, without decoding the rows. It reports false and does
// nothing if the store is not standalone, the object has no rows, or this batch has changed them.
func (access *Access) Duplicate(from, to object.Key) bool {
	o := access.movable(from, to)
	if o == nil || o.Outline == nil {
		return false
	}
	in := access.opts.Batch
	rows := in.Of(from).Rows
	if !rows.Stored() {
		return false
	}
	f, err := access.base.Generations.Clone(rows.Generation)
	if f != nil {
		in.TrackGeneration(f)
	}
	if err != nil {
		in.Unreadable(fmt.Errorf("copy rows: %w", err))
		return false
	}
	in.CloseRows() // open iterators do not see the new rows
	kept := *o.Outline
	kept.Generation = f.At
	access.assign(to, &object.Object{Context: o.Context, Cells: o.Cells, Outline: &kept}, in.RowsOf(f.Generation))
	access.noteCopy(from, to, o)
	return true
}

// BulkLoad replaces a key with an object of many cells in rows, without holding them in memory. The cell names must be
// distinct. It reports false and does nothing if the store is not standalone.
func (access *Access) BulkLoad(key object.Key, cells iter.Seq2[object.CellName, []byte]) bool {
	if !access.Standalone() || len(access.out.Edits)+len(access.out.Merged)+len(access.removed.keys) > 0 {
		return false
	}
	dot, err := access.base.NewDot(nil, access.out.Now)
	access.Raw(key)
	if err != nil || access.failed != nil {
		access.fail(err)
		return false
	}
	in := access.opts.Batch
	w, err := access.base.Generations.NewWriter(key.Slot())
	if err == nil {
		in.TrackGeneration(w.Filling)
		for name, payload := range cells {
			if err = w.Put(name, []causal.Version{{Dot: dot, Payload: payload}}); err != nil {
				break
			}
		}
		err = errors.Join(err, w.Flush(), w.Close())
	}
	if err != nil {
		in.Unreadable(fmt.Errorf("fill rows: %w", err))
		return false
	}
	in.CloseRows() // open iterators do not see the new rows
	o := &object.Object{Context: causal.Context{}.With(dot), Cells: w.Inline, Outline: &w.Kept, Birth: dot.Birth}
	return access.assign(key, o, in.RowsOf(w.Generation))
}
