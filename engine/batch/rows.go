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

// Rows gives access to a key's cells in rows: the batch's changes layered over the store.
type Rows struct {
	row.Generation
	overlay.Rows // the batch's changes
	batch        *Batch
	lastSeen     object.CellName              // the last row of the latest scan; "" before the first
	lastFromRun  object.Cell                  // the stored row last taken from a run: a pop reads it three times
	fresh        bool                         // no row of the generation is stored yet
	seen         map[object.CellName]seenCell // cells that were looked up; from the batch's pool
	ranks        overlay.Counts
	ranges       []rangeDelete // range deletions of stored rows
}

// Versions reads a row.
func (r *Rows) Versions(name object.CellName) []causal.Version {
	if versions, ok := r.Changes.Get(name); ok || r.fresh || r.inDeletedRange(name) {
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

// inRun returns a stored row if a cached run covers its name.
func (r *Rows) inRun(name object.CellName) (versions []causal.Version, known bool) {
	if r.lastFromRun.Name == name && name != "" {
		return r.lastFromRun.Versions, true
	}
	return r.batch.Runs.Stored(r.Generation, name)
}

// RowsOf returns the rows of a stored generation.
func (b *Batch) RowsOf(g row.Generation) *Rows { return &Rows{Generation: g, batch: b} }

// Stored reports whether all rows are in the store and unchanged by the batch.
func (r *Rows) Stored() bool { return !r.fresh && r.Changes.Len()+len(r.ranges) == 0 }

// seenMaps pools the maps of cells that a batch looks up. Growing a new map would cost as much as it saves.
type seenMaps []map[object.CellName]seenCell

func (s *seenMaps) take() map[object.CellName]seenCell {
	if n := len(*s); n > 0 {
		m := (*s)[n-1]
		*s = (*s)[:n-1]
		return m
	}
	return map[object.CellName]seenCell{}
}

// give returns a map to the pool at the end of the batch.
func (s *seenMaps) give(m map[object.CellName]seenCell) {
	if m == nil || len(m) > fewKeys || len(*s) == keptSeen {
		return
	}
	clear(m)
	*s = append(*s, m)
}

// keptSeen is how many maps are kept for the next batch.
const keptSeen = 4

// Each visits the rows from a name on in ascending order, with the batch's changes applied.
func (r *Rows) Each(from object.CellName, visit func(*object.Cell) bool) {
	if r.fresh {
		r.Rows.Each(from, visit)
		return
	}
	if r.lastSeen == from && from != "" {
		if c, ok := r.inMemory(from); ok {
			if !visit(&c) {
				return
			}
			from += "\x00"
		}
	}
	start := r.skipDeletedForward(from)
	stored := func(visit func(*object.Cell) bool) { r.batch.Runs.Upwards(r.Generation, start, visit) }
	r.Over(from, stored, visit, func(c *object.Cell) bool {
		r.lastSeen = c.Name
		return r.inDeletedRange(c.Name) || (r.batch.countRow() && visit(c))
	})
}

// Back visits the rows below a name in descending order.
func (r *Rows) Back(before object.CellName, visit func(*object.Cell) bool) {
	if r.fresh {
		r.Rows.Back(before, visit)
		return
	}
	if n := len(r.lastSeen); n > 0 && len(before) == n+1 && before[n] == 0 && before[:n] == r.lastSeen {
		if c, ok := r.inMemory(r.lastSeen); ok {
			if !visit(&c) {
				return
			}
			before = c.Name
		}
	}
	start := r.skipDeletedBackward(before)
	stored := func(visit func(*object.Cell) bool) { r.batch.Runs.Downwards(r.Generation, start, visit) }
	r.OverBack(before, stored, visit, func(c *object.Cell) bool {
		r.lastSeen = c.Name
		return r.inDeletedRange(c.Name) || (r.batch.countRow() && visit(c))
	})
}

// inMemory returns a row if it is available without a scan. A command that pops from an end finds the next element with
// each removal, and the next command starts there.
func (r *Rows) inMemory(name object.CellName) (object.Cell, bool) {
	versions, ok := r.Changes.Get(name)
	if !ok && !r.inDeletedRange(name) {
		versions, _ = r.inRun(name)
	}
	return object.Cell{Name: name, Versions: versions}, len(versions) > 0
}

// Beside returns the name of the row next to a deleted one, if that is known without a scan.
func (r *Rows) Beside(gone object.CellName, back bool) (next object.CellName, known bool) {
	if r.fresh || len(r.ranges) > 0 {
		return "", false
	}
	cell, known := r.batch.Runs.Beside(r.Generation, gone, back)
	if !known {
		return "", false
	}
	r.lastFromRun, next = cell, cell.Name
	r.Changes.Ascend(min(gone, next), func(name object.CellName, _ []causal.Version) bool {
		known = name == gone || name > max(gone, next) // otherwise the batch has changed that row, or one in between
		return name == gone && !back
	})
	if known {
		r.lastSeen = next
	}
	return next, known
}

// Draw returns a random element that the batch has not changed, or nil if it finds none.
func (r *Rows) Draw(k object.Kind, of *object.Outline) *object.Cell {
	if r.fresh {
		return nil
	}
	c := r.batch.Runs.Draw(r.Generation, k, of, &r.Changes)
	if c != nil {
		r.lastFromRun = *c
	}
	return c
}

// Count updates a type's rank index for an added or removed element.
func (r *Rows) Count(k object.Kind, spot string, added bool) {
	r.ranks.Count(r, k, spot, added, r.storedRanks)
}

// Alter tells the rank index that an element's value has changed, so that searches find it.
func (r *Rows) Alter(k object.Kind, spot string) {
	if r.Known(k) != nil {
		r.ranks.Alter(k, spot, r.storedRanks)
	}
}

// Ranks returns the rank index with the batch's changes, building it if necessary.
func (r *Rows) Ranks(k object.Kind) (*rank.Widths, object.Rows, func()) {
	w := r.ranks.Of(k)
	if w == nil {
		w = r.Known(k)
		if w != nil {
			w = w.Copy()
		} else {
			w = kind.Ranks(r, k)
		}
		if r.batch.restarting() {
			return w, r, func() {} // the index is incomplete
		}
		r.ranks.Hold(k, w)
	}
	return w, r, func() {}
}

// Known returns the rank index with the batch's changes, or nil if there is none. The caller must not modify it.
func (r *Rows) Known(k object.Kind) *rank.Widths {
	if w := r.ranks.Of(k); w != nil || r.ranks.Changed(k) {
		return w
	}
	return r.storedRanks(k)
}

// storedRanks returns the rank index of the stored rows, or nil.
func (r *Rows) storedRanks(k object.Kind) *rank.Widths {
	if r.fresh {
		return nil
	}
	return r.batch.Ranks.Find(r.At, k)
}

// stage adds the changed rows to a disk batch.
func (r *Rows) stage(out *disk.Batch) (err error) {
	if err := r.stageRangeDeletes(out); err != nil {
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

// A batch reads rows as they were before it, with one iterator each for cells, blocks and scans. The scan iterator
// keeps its bounds while the scans are over one object. Pebble then continues from its position when one scan starts
// after another, as in a queue.

// openBlocks opens the iterator for the blocks of long strings.
func (b *Batch) openBlocks() (err error) {
	if b.blocks == nil {
		if b.blocks, err = b.base.Disk.Finder(); err != nil {
			return fmt.Errorf("read blocks: %w", err)
		}
	}
	return nil
}

// scanRows scans stored rows.
func (b *Batch) scanRows(bounds row.Bounds, walk disk.Walk, visit func(*object.Cell) bool) {
	iter, err := b.rows, error(nil)
	b.rows = nil // a nested scan opens another iterator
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
