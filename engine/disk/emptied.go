package disk

import (
	"context"
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/object"
)

// worthCompacting is the size from which the files of a store in memory are compacted when it has been emptied.
const worthCompacting = 4 << 20

// compactEmptied frees the tables of a store in memory that has been emptied, in the background. Pebble would leave
// those of the upper levels until further writes make a compaction due.
func (d *Disk) compactEmptied() {
	if !d.InMemory() || d.db.Metrics().DiskSpaceUsage() < worthCompacting {
		return
	}
	if busy := d.space.compacting.Swap(true); busy {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	d.running.Go(func() {
		defer cancel()
		select {
		case <-d.stop:
		case <-ctx.Done():
		}
	})
	d.running.Go(func() {
		defer cancel()
		defer d.space.compacting.Store(false)
		err := d.queue.catchUp()
		if err == nil { // objects, and cells in rows of their own
			err = d.db.Compact(ctx, []byte{0, 0}, binary.BigEndian.AppendUint16(nil, 2*object.Slots), false)
		}
		if err != nil && ctx.Err() == nil {
			d.options.Logger.Warn("the memory of removed keys could not be freed yet", "error", err)
		}
	})
}
