package disk

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Usage is what decides whether to Compact. Sizes are in bytes.
type Usage struct {
	Space
	// Tables is the size of all levels. Upper omits the lowest, whose rows it may have replaced.
	Tables, Upper int64
	// Deleted is Pebble's estimate of the rows that tombstones hide.
	Deleted    int64
	Ingestions int64
}

// Usage returns the current figures.
func (d *Disk) Usage() Usage {
	m := d.db.Metrics()
	u := Usage{
		Deleted: int64(m.Table.Garbage.PointDeletionsBytesEstimate + m.Table.Garbage.RangeDeletionsBytesEstimate),
		Space:   d.Space(), Ingestions: d.ingestions.Load(),
	}
	for i := range m.Levels {
		u.Upper, u.Tables = u.Tables, u.Tables+m.Levels[i].TablesSize
	}
	return u
}

// maxPartBytes is about how much Compact rewrites at once. That first takes more space, and delays other compactions.
const maxPartBytes = 64 << 20

// Compact compacts all rows into the lowest level, one key range at a time. gapAfter returns a key shortly after its
// argument that no row can ever have.
func (d *Disk) Compact(ctx context.Context, gapAfter func(key []byte) []byte) error {
	levels, err := d.db.SSTables()
	if err != nil {
		return err
	}
	size, first := int64(maxPartBytes), gapAfter([]byte{0})
	if d.Headroom() > 0 {
		size = min(size, d.space.free.Load()/8)
	}
	for _, last := range partEnds(levels, size) {
		end := gapAfter(last)
		if bytes.Compare(first, end) >= 0 {
			continue
		}
		if err := d.compactPart(ctx, first, end); err != nil {
			return err
		}
		first = end
	}
	return nil
}

// partEnds returns the last keys of ranges that have up to about twice size bytes, and cover all tables. They end with
// a table of the lowest level if possible, which would otherwise be rewritten twice.
func partEnds(levels [][]pebble.SSTableInfo, size int64) (ends [][]byte) {
	byEnd := func(a, b pebble.SSTableInfo) int { return bytes.Compare(a.Largest.UserKey, b.Largest.UserKey) }
	tables, sum := slices.Concat(levels...), int64(0)
	slices.SortFunc(tables, byEnd)
	for i, table := range tables {
		sum += int64(table.Size)
		_, lowest := slices.BinarySearchFunc(levels[len(levels)-1], table, byEnd)
		if (lowest && sum >= size) || sum >= 2*size || i == len(tables)-1 {
			ends, sum = append(ends, table.Largest.UserKey), 0
		}
	}
	return ends
}

// compactPart compacts the rows between two gaps.
//
// Pebble adds every table of level 0 that is connected to the range by overlaps, which is usually all of them. If that
// may not fit, the tables are first split at the gaps, which copies no rows. Ingestions then take turns with the parts,
// so that they neither connect the tables again nor use up the space.
func (d *Disk) compactPart(ctx context.Context, first, end []byte) error {
	if d.Failed() {
		return ErrFailed
	}
	if d.Headroom() > 0 && d.db.Metrics().Levels[0].TablesSize+d.Headroom() > d.space.spare.Load() {
		defer d.takeTurn()()
		for _, gap := range [][]byte{first, end} {
			if err := d.Drop(gap, append(bytes.Clone(gap), 0)); err != nil {
				return err
			}
		}
	}
	defer d.space.check()
	return d.db.Compact(ctx, first, end, false)
}

// maxTurnWait bounds the delay of an ingestion, whose deletions a compaction may need in order to fit.
const maxTurnWait = time.Second

func (d *Disk) takeTurn() (release func()) {
	select {
	case d.turn <- struct{}{}:
		return func() { <-d.turn }
	case <-time.After(maxTurnWait):
		return func() {}
	}
}

// Drop durably removes the rows in [first, end), and frees the tables within that range without a compaction. Unlike
// Ingest.DeleteRange, it also removes the rows from open snapshots.
func (d *Disk) Drop(first, end []byte) error {
	if d.Failed() {
		return ErrFailed
	}
	return d.outcome(d.db.Excise(d.ctx, pebble.KeyRange{Start: first, End: end}))
}
