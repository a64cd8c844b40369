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

// copyRows is the output of a Copy: the rows of a generation that no object references yet, and their outline.
type copyRows struct {
	*generation.Writer
	all     *Shards
	key     object.Key
	context causal.Context // of the incoming object; after end, merged with the local one

	// The local object as of the start of the copy, and its next cell, which is nil after the last.
	own  *disk.Snapshot
	held causal.Context
	next func() (*object.Cell, bool)
	stop func()
	cell *object.Cell

	last    object.CellName // the last cell received
	started bool            // whether any cell was received
}

func (all *Shards) newCopyRows(key object.Key, context causal.Context) (*copyRows, error) {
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
	r.advance()
	return r, nil
}

func (r *copyRows) advance() { r.cell, _ = r.next() }

// add merges an incoming cell, after merging the local cells that sort before it with no incoming versions.
func (r *copyRows) add(c *object.Cell) error {
	if (r.started && c.Name <= r.last) || c.Name >= object.CellsEnd || !covers(r.context, c.Versions) {
		return fmt.Errorf("copy: %w", row.ErrCorrupt)
	}
	r.last, r.started = c.Name, true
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

// covers reports whether the versions are sorted and all covered by the context.
func covers(context causal.Context, versions []causal.Version) bool {
	for i := range versions {
		if !context.Covers(versions[i].Dot) || (i > 0 && versions[i-1].Dot.Compare(versions[i].Dot) >= 0) {
			return false
		}
	}
	return true
}

// addHeld merges the next local cell with its incoming versions.
func (r *copyRows) addHeld(theirs []causal.Version) error {
	own := r.cell.Clone()
	r.advance()
	return r.Put(own.Name, causal.Join(own.Versions, r.held, theirs, r.context))
}

// end merges the local cells after the last incoming one, and writes the remaining rows.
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

// object returns the object that the rows make up. It is valid after end.
func (r *copyRows) object(fail func(error)) *object.Object {
	kept := r.Kept
	kept.Rows = r.all.base.Keys.Rows(r.Generation, fail)
	return &object.Object{Context: r.context, Cells: r.Inline, Outline: &kept}
}

// close releases the rows. They are dropped unless an object has adopted them.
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
