package batch

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/overlay"
	"github.com/kindredkv/kindred/engine/rank"
	"github.com/kindredkv/kindred/engine/row"
)

// Rows are the cells of a key that are in rows: what the batch has changed of them, over the store.
type Rows struct {
	row.Generation
	overlay.Rows // what the batch has changed
	batch        *Batch
	met          object.CellName              // the row that the last walk came to last; "" before there was one
	atHand       object.Cell                  // the row that a run has given last, as the store has it: a pop comes to it three times
	fresh        bool                         // nothing of the generation is in the store
	seen         map[object.CellName]seenCell // cells that were looked up; one of the batch's
	ranks        overlay.Counts
	cuts         []cut // rows of the store that the batch removes together
}

// Versions reads a row.
func (r *Rows) Versions(name object.CellName) []causal.Version {
	if versions, ok := r.Changes.Get(name); ok || r.fresh || r.isCut(name) {
		return versions
	}
	if c, ok := r.seen[name]; ok {
		return c.versions
	}
	if versions, known := r.inRun(name); known {
		return versions
	}
	c, err := r.batch.cell(r.Generation, name)
	if err != nil {
		r.batch.Unreadable(err)
		return nil
	}
	if r.seen == nil {
		r.seen = r.batch.seen.take()
	}
	r.seen[name] = c
	return c.versions
}

// inRun is a row of the store that a run tells of.
func (r *Rows) inRun(name object.CellName) (versions []causal.Version, known bool) {
	if r.atHand.Name == name && name != "" {
		return r.atHand.Versions, true
	}
	return r.batch.Runs.Stored(r.Generation, name)
}

// RowsOf are the rows of a generation that the store has.
func (b *Batch) RowsOf(g row.Generation) *Rows { return &Rows{Generation: g, batch: b} }

// Stored reports whether the batch has changed none of the rows, and all are in the store.
func (r *Rows) Stored() bool { return !r.fresh && r.Changes.Len()+len(r.cuts) == 0 }

// seenMaps are maps for the cells that a batch looks up. They are used again: making one grow costs as much as what it saves.
type seenMaps []map[object.CellName]seenCell

func (s *seenMaps) take() map[object.CellName]seenCell {
	if n := len(*s); n > 0 {
		m := (*s)[n-1]
		*s = (*s)[:n-1]
		return m
	}
	return map[object.CellName]seenCell{}
}

// give takes a map back at the end of the batch.
func (s *seenMaps) give(m map[object.CellName]seenCell) {
	if m == nil || len(m) > fewKeys || len(*s) == keptSeen {
		return
	}
	clear(m)
	*s = append(*s, m)
}

// keptSeen is how many maps are kept for the next batch.
const keptSeen = 4

// Each visits the rows of the store with those that the batch has changed in their place.
func (r *Rows) Each(from object.CellName, visit func(*object.Cell) bool) {
	if r.fresh {
		r.Rows.Each(from, visit)
		return
	}
	if r.met == from && from != "" {
		if c, ok := r.near(from); ok {
			if !visit(&c) {
				return
			}
			from += "\x00"
		}
	}
	start := r.behindCut(from)
	r.Over(from, func(visit func(*object.Cell) bool) { r.batch.Runs.Upwards(r.Generation, start, visit) }, visit, func(c *object.Cell) bool {
		r.met = c.Name
		return r.isCut(c.Name) || r.batch.step() && visit(c)
	})
}

// Back visits the rows below a name in falling order.
func (r *Rows) Back(before object.CellName, visit func(*object.Cell) bool) {
	if r.fresh {
		r.Rows.Back(before, visit)
		return
	}
	if n := len(r.met); n > 0 && len(before) == n+1 && before[n] == 0 && before[:n] == r.met {
		if c, ok := r.near(r.met); ok {
			if !visit(&c) {
				return
			}
			before = c.Name
		}
	}
	start := r.beforeCut(before)
	r.OverBack(before, func(visit func(*object.Cell) bool) { r.batch.Runs.Downwards(r.Generation, start, visit) }, visit, func(c *object.Cell) bool {
		r.met = c.Name
		return r.isCut(c.Name) || r.batch.step() && visit(c)
	})
}

// near is a row that is in memory. A command that takes elements from an end finds the next one with each that goes, and begins there the
// next time: that is not worth a walk.
func (r *Rows) near(name object.CellName) (object.Cell, bool) {
	versions, ok := r.Changes.Get(name)
	if !ok && !r.isCut(name) {
		versions, _ = r.inRun(name)
	}
	return object.Cell{Name: name, Versions: versions}, len(versions) > 0
}

// Beside is the name of the row next to one that has gone, where that is known without a walk.
func (r *Rows) Beside(gone object.CellName, back bool) (next object.CellName, known bool) {
	if r.fresh || len(r.cuts) > 0 {
		return "", false
	}
	cell, known := r.batch.Runs.Beside(r.Generation, gone, back)
	if !known {
		return "", false
	}
	r.atHand, next = cell, cell.Name
	r.Changes.Ascend(min(gone, next), func(name object.CellName, _ []causal.Version) bool {
		known = name == gone || name > max(gone, next) // else the batch has changed the row, or one before it
		return name == gone && !back
	})
	if known {
		r.met = next
	}
	return next, known
}

// Draw is a random element among those that the batch has not changed, nil when none was found so.
func (r *Rows) Draw(k object.Kind, of *object.Outline) *object.Cell {
	if r.fresh {
		return nil
	}
	c := r.batch.Runs.Draw(r.Generation, k, of, &r.Changes)
	if c != nil {
		r.atHand = *c
	}
	return c
}

// Count keeps the ranks of a type up to date with an element that is new or gone.
func (r *Rows) Count(k object.Kind, spot string, added bool) {
	r.ranks.Count(r, k, spot, added, r.held)
}

// Alter has searches find what an element holds.
func (r *Rows) Alter(k object.Kind, spot string) {
	if r.Known(k) != nil {
		r.ranks.Alter(k, spot, r.held)
	}
}

// Ranks are the counts as the batch leaves them.
func (r *Rows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	w := r.ranks.Of(k)
	if w == nil {
		if w = r.Known(k); w != nil {
			w = w.Copy()
		} else {
			w = kind.Ranks(r, k)
		}
		if r.batch.left() {
			return w, r, func() {} // not all are counted
		}
		r.ranks.Hold(k, w)
	}
	return w, r, func() {}
}

// Known are the counts as the batch leaves them, nil when there are none. They are not to be changed.
func (r *Rows) Known(k object.Kind) *rank.Widths {
	if w := r.ranks.Of(k); w != nil || r.ranks.Changed(k) {
		return w
	}
	return r.held(k)
}

// held are the counts of what is in the store.
func (r *Rows) held(k object.Kind) *rank.Widths {
	if r.fresh {
		return nil
	}
	return r.batch.Ranks.Find(r.At, k)
}

// stage adds the changed rows to the batch.
func (r *Rows) stage(out *disk.Batch) (err error) {
	if err := r.stageCuts(out); err != nil {
		return err
	}
	key, row := r.batch.cellName, r.batch.row
	r.Changes.Scan(func(name object.CellName, versions []causal.Version) bool {
		key = r.AppendCell(key[:0], name)
		switch {
		case len(versions) == 0:
			if !r.fresh {
				err = out.Delete(key)
			}
		case name.Local():
			err = out.Set(key, nil)
		default:
			row = object.AppendVersions(row[:0], versions)
			err = out.Set(key, row)
		}
		return err == nil
	})
	if cap(row) > maxKeptBatch {
		row = nil
	}
	r.batch.cellName, r.batch.row = key, row
	return err
}

// The rows that a batch reads are those from before it. One iterator each for cells, blocks and walks serves all of it. The last
// keeps its bounds while the walks are over one object, and Pebble then goes on from where it stands when one walk begins
// behind another, as those of a queue do.

// openBlocks opens the iterator for the blocks of texts.
func (b *Batch) openBlocks() (err error) {
	if b.blocks == nil {
		if b.blocks, err = b.base.Disk.Finder(); err != nil {
			return fmt.Errorf("read blocks: %w", err)
		}
	}
	return nil
}

// walkRows walks over rows of the store.
func (b *Batch) walkRows(bounds row.Bounds, walk disk.Walk, visit func(*object.Cell) bool) {
	iter, err := b.rows, error(nil)
	b.rows = nil // a walk within a walk gets another
	if iter == nil {
		iter, err = b.base.Disk.Iter(bounds.First, bounds.End)
	} else {
		iter.Bound(bounds.First, bounds.End)
	}
	if err == nil {
		err = walk(iter, bounds, visit)
		if b.rows == nil {
			b.rows = iter
		} else {
			err = errors.Join(err, iter.Close())
		}
	}
	if err != nil {
		b.Unreadable(fmt.Errorf("read cells: %w", err))
	}
}
