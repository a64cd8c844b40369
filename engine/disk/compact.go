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
	Deleted int64
	// Released is what compactions have kept for snapshots, once all are closed. It is 1 if an earlier run may have.
	Released   int64
	Ingestions int64
	// Lookups counts the rows that were read by key. Each consults up to Depth tables.
	Lookups, Depth int64
}

// Usage returns the current figures.
func (d *Disk) Usage() Usage {
	m := d.db.Metrics()
	u := Usage{
		Deleted: int64(m.Table.Garbage.PointDeletionsBytesEstimate + m.Table.Garbage.RangeDeletionsBytesEstimate),
		Space:   d.Space(), Ingestions: d.ingestions.Load(),
		Lookups: d.reads.lookups.Load(), Depth: int64(m.ReadAmp()),
	}
	if m.Snapshots.Count == 0 {
		u.Released = 1 + int64(m.Snapshots.PinnedSize) - d.reclaimed.Load()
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
	released := d.Usage().Released
	for first := gapAfter([]byte{0}); !d.Failed(); {
		if d.directory.check() != nil {
			return errNoDirectory
		}
		levels, err := d.db.SSTables()
		if err != nil {
			return err
		}
		size := uint64(maxPartBytes)
		if d.Headroom() > 0 {
			size = min(size, uint64(d.space.free.Load())/8)
		}
		last := partEnd(levels, first, size)
		if last == nil {
			d.reclaimed.Add(released)
			return nil
		}
		end := gapAfter(last)
		if err = d.compactPart(ctx, first, end); err == nil && released > 0 {
			err = d.dropReleased(ctx, first, end)
		}
		if err != nil {
			return err
		}
		first = end
	}
	return ErrFailed
}

// partEnd returns the last key of a range of about size bytes, or nil if no table ends after first. It ends within a
// table of the lowest level only if that is small for the range, since the file of a split table stays until all of it
// has been rewritten.
func partEnd(levels [][]pebble.SSTableInfo, first []byte, size uint64) (last []byte) {
	byEnd := func(a, b pebble.SSTableInfo) int { return bytes.Compare(a.Largest.UserKey, b.Largest.UserKey) }
	tables := slices.DeleteFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool {
		return bytes.Compare(t.Largest.UserKey, first) <= 0
	})
	slices.SortFunc(tables, byEnd)
	lowest, sum := levels[len(levels)-1], uint64(0)
	for _, table := range tables {
		last, sum = table.Largest.UserKey, sum+table.Size
		i, isEnd := slices.BinarySearchFunc(lowest, table, byEnd)
		if sum >= size && (isEnd || i == len(lowest) || sum >= size+4*lowest[i].Size) {
			break
		}
	}
	return last
}

// compactPart compacts the rows between two gaps.
//
// Pebble adds every table of level 0 that is connected to the range by overlaps, which is usually all of them. If that
// may not fit, the tables are first split at the gaps, which copies no rows. Ingestions then take turns with the parts,
// or they would connect the tables again.
func (d *Disk) compactPart(ctx context.Context, first, end []byte) error {
	if d.Headroom() > 0 && d.db.Metrics().Levels[0].TablesSize+baseLevelBytes > d.space.free.Load()/2 {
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

// dropReleased rewrites a range of the lowest level if it has versions that were kept for snapshots. Pebble does that
// only under a table of a higher level, so one is made that deletes the two gaps.
func (d *Disk) dropReleased(ctx context.Context, first, end []byte) error {
	levels, err := d.db.SSTables(pebble.WithKeyRangeFilter(first, end), pebble.WithProperties())
	kept := func(t pebble.SSTableInfo) bool { return t.Properties.SnapshotPinnedKeys > 0 }
	if err != nil || !slices.ContainsFunc(levels[len(levels)-1], kept) {
		return err
	}
	in := d.NewIngest()
	in.Delete(first)
	in.Delete(end)
	if err := in.Commit(); err != nil {
		return err
	}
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
	if d.directory.check() != nil {
		return errNoDirectory
	}
	return d.outcome(d.db.Excise(d.ctx, pebble.KeyRange{Start: first, End: end}))
}
