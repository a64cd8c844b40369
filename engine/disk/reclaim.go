package disk

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	spaceCheckInterval = time.Second
	// Compact works on at least compactParts key ranges one by one, since each first takes more space, and delays other
	// compactions. A range has up to maxPartBounds.
	compactParts, maxPartBounds = 64, 16
	// reclaimRetry is the pause after a failed reclaim.
	reclaimRetry = 10 * time.Second
)

// spaceLoop checks the free space periodically. Deleted rows occupy space until they are compacted, which Pebble may
// put off indefinitely, so the loop compacts as soon as that can end a shortage.
func (d *Disk) spaceLoop() {
	var retryAt time.Time
	for d.sleep(spaceCheckInterval) {
		d.space.check()
		if !d.NearlyFull() || d.space.removed.Load() < d.space.shortfall.Load() || time.Now().Before(retryAt) {
			continue
		}
		removed := d.space.removed.Swap(0)
		if err := d.Compact(d.ctx, d.NearlyFull); err != nil && d.ctx.Err() == nil {
			d.options.Logger.Warn("the space of deleted keys could not be reclaimed yet", "error", err.Error())
			d.NoteRemoved(removed)
			retryAt = time.Now().Add(reclaimRetry)
		}
	}
}

// Compact compacts all rows into the lowest level, for as long as that is wanted.
func (d *Disk) Compact(ctx context.Context, wanted func() bool) error {
	bounds, err := d.tableBounds()
	if err != nil {
		return err
	}
	step := min(len(bounds)/compactParts+1, maxPartBounds)
	for i := 0; i < len(bounds)-1 && wanted(); i += step {
		if err := d.db.Compact(ctx, bounds[i], bounds[min(i+step, len(bounds)-1)], false); err != nil {
			return err
		}
		d.space.check()
	}
	return nil
}

// Drop durably removes the rows in [first, end), and frees the tables within that range without a compaction. Unlike
// Ingest.DeleteRange, it also removes the rows from open snapshots.
func (d *Disk) Drop(first, end []byte) error {
	if d.Failed() {
		return ErrFailed
	}
	return d.outcome(d.db.Excise(d.ctx, pebble.KeyRange{Start: first, End: end}))
}

// tableBounds returns the distinct keys at which tables start and end, in order.
func (d *Disk) tableBounds() (bounds [][]byte, err error) {
	levels, err := d.db.SSTables()
	for _, table := range slices.Concat(levels...) {
		bounds = append(bounds, table.Smallest.UserKey, append(bytes.Clone(table.Largest.UserKey), 0))
	}
	slices.SortFunc(bounds, bytes.Compare)
	return slices.CompactFunc(bounds, bytes.Equal), err
}
