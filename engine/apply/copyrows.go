package apply

import (
	"errors"
	"fmt"
	"iter"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// copyRows is what a Copy makes: rows of a generation that no object has yet, and what an object would know of them.
type copyRows struct {
	*generation.Writer
	all     *Appliers
	key     object.Key
	context causal.Context // of what comes, and after end of both

	// What this store held when the copy began, and its next cell, nil behind the last.
	own  *disk.Snapshot
	held causal.Context
	next func() (*object.Cell, bool)
	stop func()
	cell *object.Cell

	last object.CellName // of those that have come
	some bool            // one has
}

func (all *Appliers) newCopyRows(key object.Key, context causal.Context) (*copyRows, error) {
	w, err := all.base.Generations.NewWriter(key.Slot())
	if err != nil {
		all.base.Disk.Fail(err)
		return nil, err
	}
	r := &copyRows{Writer: w, all: all, key: key, context: context}
	if r.own, err = all.base.Disk.Snapshot(key); err != nil {
		w.End()
		return nil, errors.Join(err, w.Close())
	}
	own := r.own.Object
	if own == nil {
		own = &object.Object{}
	}
	r.held = own.Context
	r.next, r.stop = iter.Pull(own.From(""))
	r.step()
	return r, nil
}

func (r *copyRows) step() { r.cell, _ = r.next() }

// add joins a cell that comes. Those that this store held before it are joined first, with nothing.
func (r *copyRows) add(c *object.Cell) error {
	if r.some && c.Name <= r.last || c.Name >= object.CellsEnd || !covers(r.context, c.Versions) {
		return fmt.Errorf("copy: %w", row.ErrCorrupt)
	}
	r.last, r.some = c.Name, true
	for r.cell != nil && r.cell.Name < c.Name {
		if err := r.addHeld(nil); err != nil {
			return err
		}
	}
	if r.cell != nil && r.cell.Name == c.Name {
		return r.addHeld(c.Versions)
	}
	return r.Put(c.Name, causal.Join(nil, r.held, c.Versions, r.context))
}

// covers reports whether a context covers versions, which are in order.
func covers(context causal.Context, versions []causal.Version) bool {
	for i := range versions {
		if !context.Covers(versions[i].Dot) || i > 0 && versions[i-1].Dot.Compare(versions[i].Dot) >= 0 {
			return false
		}
	}
	return true
}

// addHeld joins the next cell that this store held with the versions that come of it.
func (r *copyRows) addHeld(theirs []causal.Version) error {
	own := r.cell.Clone()
	r.step()
	return r.Put(own.Name, causal.Join(own.Versions, r.held, theirs, r.context))
}

// end joins what this store held behind the last cell that came. All rows are written then.
func (r *copyRows) end() error {
	for r.cell != nil {
		if err := r.addHeld(nil); err != nil {
			return err
		}
	}
	if err := r.own.Failed(); err != nil {
		return err
	}
	r.context = r.context.Merge(r.held)
	return r.Flush()
}

// object is what the rows are to be, after end.
func (r *copyRows) object(fail func(error)) *object.Object {
	kept := r.Kept
	kept.Rows = r.all.base.Keys.Rows(r.Generation, fail)
	return &object.Object{Context: r.context, Cells: r.Inline, Outline: &kept}
}

// close ends the use of the rows by the copy. If no object has them they are dropped.
func (r *copyRows) close() {
	if r.own == nil {
		return
	}
	r.stop()
	if err := errors.Join(r.own.Close(), r.Close()); err != nil {
		r.all.base.Disk.Fail(fmt.Errorf("copy: %w", err))
	}
	r.own = nil
	r.End()
	r.all.base.Generations.Notify()
}
