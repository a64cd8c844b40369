package txn

import (
	"errors"
	"fmt"
	"iter"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A store is sole when no other has anything of what it holds, as that of a node without others. Removals need no tombstone then. An object can
// go to another key as it is, with its context: nobody will join it with a past of that key.

// Sole reports whether the store is sole. It is false in tasks that stand in for others, and for bodies of several commands: what one of them takes over as it is, the
// next may change.
func (access *Access) Sole() bool {
	return access.terms.In != nil && !access.terms.Several && access.base.Sole()
}

// Rename gives a key all that is known of another, which is forgotten. What was known of the first goes. The cells in rows stay where
// they are, so it takes the same time for all collections. It reports false, and does nothing, where the store is not sole or the task has
// changed something before.
func (access *Access) Rename(from, to object.Key) bool {
	o := access.takes(from, to)
	if o == nil {
		return false
	}
	access.base.Keys.Rename()
	if access.give(to, o, access.terms.In.Of(from).Rows) {
		access.out.Merged = append(access.out.Merged, Merged{Key: from, Object: &object.Object{}, Left: true})
		access.noteCopy(from, to, o)
	}
	return true
}

// takes is what is known of a key, if another can have it as it is, else nil.
func (access *Access) takes(from, to object.Key) *object.Object {
	if !access.Sole() || len(access.out.Edits)+len(access.out.Merged)+len(access.removed.keys) > 0 || from == to {
		return nil
	}
	o := access.Raw(from)
	if access.Raw(to); access.failed != nil || o.Text() != nil { // the blocks of a text are those of one key
		return nil
	}
	return o
}

// give makes a key what an object says, with these rows. A store that joins later and hears of this change alone finds that it lacks the rest.
func (access *Access) give(to object.Key, o *object.Object, rows *batch.Rows) bool {
	dot, err := access.base.Mint(o, access.out.Now)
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

// Duplicate makes a key what another is, whose cells are in rows, without looking at them. It reports false, and does nothing, where the store is
// not sole, this batch has changed those cells, or there are none.
func (access *Access) Duplicate(from, to object.Key) bool {
	o := access.takes(from, to)
	if o == nil || o.Outline == nil {
		return false
	}
	in := access.terms.In
	rows := in.Of(from).Rows
	if !rows.Stored() {
		return false
	}
	f, err := access.base.Generations.Clone(rows.Generation)
	if f != nil {
		in.Fill(f)
	}
	if err != nil {
		in.Unreadable(fmt.Errorf("copy rows: %w", err))
		return false
	}
	in.CloseRows() // they are from before
	kept := *o.Outline
	kept.Generation = f.At
	access.give(to, &object.Object{Context: o.Context, Cells: o.Cells, Outline: &kept}, in.RowsOf(f.Generation))
	access.noteCopy(from, to, o)
	return true
}

// Fill makes a key an object of many cells in rows, each with a payload, without having them in memory. Their names must differ. It reports false,
// and does nothing, where the store is not sole.
func (access *Access) Fill(key object.Key, cells iter.Seq2[object.CellName, []byte]) bool {
	if !access.Sole() || len(access.out.Edits)+len(access.out.Merged)+len(access.removed.keys) > 0 {
		return false
	}
	dot, err := access.base.Mint(nil, access.out.Now)
	if access.Raw(key); err != nil || access.failed != nil {
		access.fail(err)
		return false
	}
	in := access.terms.In
	w, err := access.base.Generations.NewWriter(key.Slot())
	if err == nil {
		in.Fill(w.Filling)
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
	in.CloseRows() // they are from before
	o := &object.Object{Context: causal.Context{}.With(dot), Cells: w.Inline, Outline: &w.Kept, Birth: dot.Birth}
	return access.give(key, o, in.RowsOf(w.Generation))
}
