package disk

import "github.com/cockroachdb/pebble/v2"

// trail keeps the disk close behind the log. No commit goes on while Pebble ends a file of the log, and that takes a
// sync. A sync takes the longer the more was written since the last, so a goroutine syncs beside the commits at short
// distances. Nothing that is promised about durability rests on it.
type trail struct {
	behind int // bytes of the log since the last call; of the holder of Disk.commit
	due    chan struct{}
}

// trailBytes is the distance between two syncs.
const trailBytes = 4 << 20

// wrote notes bytes of the log that nobody waits for.
func (t *trail) wrote(bytes int) {
	if t.behind += bytes; t.behind >= trailBytes {
		t.behind = 0
		notify(t.due)
	}
}

// syncTrail is the work of that goroutine. It leaves the queue alone.
func (d *Disk) syncTrail() error { return d.db.LogData(nil, pebble.Sync) }
