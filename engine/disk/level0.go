package disk

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// sublevelPoll is how often a waiting ingestion checks the depth of level 0.
const sublevelPoll = 10 * time.Millisecond

// awaitCompactions waits while level 0 is too deep. It does not if compactions lack space, because they may depend on
// the deletions in this very ingestion.
//
// It waits only for compactions that are running, and otherwise runs one. Pebble does not go by the number of
// sublevels, but by how many tables hold one key: tables that each overlap only the previous one never trigger it.
func (d *Disk) awaitCompactions() error {
	for !d.Failed() && !d.NearlyFull() && !d.space.starved.Load() {
		m := d.db.Metrics()
		if m.Levels[0].Sublevels < maxSublevels {
			break
		}
		if m.Compact.NumInProgress == 0 {
			if err := d.compactNewest(); err != nil && d.ctx.Err() == nil {
				d.options.Logger.Warn("level 0 could not be compacted yet", "error", err.Error())
				break
			}
		}
		if !d.sleep(sublevelPoll) {
			return ErrClosed
		}
	}
	return d.outcome(nil)
}

// compactNewest compacts the newest table of level 0, and with it all that are connected to it by overlaps.
func (d *Disk) compactNewest() error {
	levels, err := d.db.SSTables()
	if err != nil || len(levels[0]) == 0 {
		return err
	}
	newest := slices.MaxFunc(levels[0], func(a, b pebble.SSTableInfo) int {
		return cmp.Compare(a.LargestSeqNum, b.LargestSeqNum)
	})
	first := newest.Smallest.UserKey // a narrow range, since it is compacted through all levels
	return d.db.Compact(d.ctx, first, append(bytes.Clone(first), 0), false)
}
