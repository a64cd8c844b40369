package disk

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/kindredkv/kindred/engine/object"
)

// What is removed takes room until a compaction has merged the removal with what it removes. Storage is in no hurry
// about that, so a store that is short of room sees to it as soon as enough was removed to end the shortage. It does so
// a part of the slots at a time, for each takes room first.
const (
	reclaimParts = 64
	spacePause   = time.Second
	// reclaimPause is how long to wait when a compaction has found no room.
	reclaimPause = 10 * time.Second
)

// spaceLoop looks how much room there is, and makes some when the store is short of it.
func (d *Disk) spaceLoop() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	d.running.Go(func() {
		<-d.stop
		cancel()
	})
	ticker := time.NewTicker(spacePause)
	defer ticker.Stop()
	var after time.Time
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		d.space.look()
		if !d.space.short.Load() || d.space.removed.Load() < d.space.lacking.Load() || time.Now().Before(after) {
			continue
		}
		removed := d.space.removed.Swap(0)
		if err := d.reclaim(ctx); err != nil && ctx.Err() == nil {
			d.options.Logger.Warn("no room could be made yet of what was removed", "error", err)
			d.space.removed.Add(removed)
			after = time.Now().Add(reclaimPause)
		}
	}
}

// reclaim compacts the rows until the store has room, or all have had their turn.
func (d *Disk) reclaim(ctx context.Context) error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	for part := range reclaimParts {
		first, end := uint16(part*object.Slots/reclaimParts), uint16((part+1)*object.Slots/reclaimParts)
		for _, base := range []uint16{0, object.Slots} { // objects, and cells in rows of their own
			from, to := binary.BigEndian.AppendUint16(nil, base+first), binary.BigEndian.AppendUint16(nil, base+end)
			if err := d.db.Compact(ctx, from, to, false); err != nil {
				return err
			}
		}
		if d.space.look(); !d.space.short.Load() {
			return nil
		}
	}
	return nil
}
