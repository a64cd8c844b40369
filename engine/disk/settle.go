package disk

import (
	"runtime"
	"time"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Dirty rows get to the tables out of turn for a reader that walks, and when no more come. That may be all of a turn at
// once, and commits go on meanwhile.
const (
	// chunkBytes is how many bytes the tables are given between two pauses, and chunkTime about how long that takes.
	chunkBytes, chunkTime = 128 << 10, time.Millisecond
	// burstChunks is the number of chunks after which Pebble must catch up. Memtables fill faster than it flushes them,
	// and it stops all commits when they are too many.
	burstChunks = 16
)

// settleDutyCycle throttles Settle. Flushes and compactions follow from its work, and with all of them running a commit
// waits for a processor.
var settleDutyCycle = throttle.DutyCycle{RestRatio: 3}

// settle gives the tables all that is dirty in some slots, for somebody who waits.
// A commit that the lock has woken is next on this processor, and may not run before this goroutine yields.
func (w *behind) settle(first, end object.Slot) error { return w.settleBy(first, end, runtime.Gosched) }

// Settle gives the tables all rows that were dirty at the call. It is for work in the background, and takes its time
// while the disk has room.
func (d *Disk) Settle() error {
	return d.behind.settleBy(0, object.Slots, func() {
		if !d.Short() {
			select {
			case <-time.After(settleDutyCycle.RestAfter(chunkTime)):
			case <-d.stop:
			}
		}
	})
}

// settleBy feeds slots in chunks, with a pause after each. Chunks go on from call to call, for a walk has the slots fed
// one by one.
func (w *behind) settleBy(first, end object.Slot, pause func()) error {
	if w.rows == nil {
		return nil
	}
	for ; first < end; first += fedSlots {
		last := min(first+fedSlots, end)
		if !w.rows.Some(first, last) {
			continue
		}
		w.disk.commit.Lock()
		before := w.given
		err := w.feed(first, last, false)
		after := w.given
		w.disk.commit.Unlock()
		if err != nil {
			return err
		}
		if before/chunkBytes != after/chunkBytes {
			pause()
		}
		if before/(burstChunks*chunkBytes) != after/(burstChunks*chunkBytes) {
			w.disk.awaitTables()
		}
	}
	return nil
}

// moment is the rows as they are now, with all objects of the slots from first on that are below end.
func (w *behind) moment(first, end object.Slot) (*Moment, error) {
	// Most is fed while others write, and the rest while nobody does.
	for range 3 {
		if err := w.settle(first, end); err != nil {
			return nil, err
		}
	}
	w.disk.commit.Lock()
	defer w.disk.commit.Unlock()
	if w.rows != nil {
		if err := w.feed(first, end, false); err != nil {
			return nil, err
		}
	}
	if err := w.disk.queue.catchUpToWalk(); err != nil {
		return nil, err
	}
	return (*Moment)(w.disk.db.NewSnapshot()), nil
}

// tend gives the tables what is left when nothing was written for a while or the disk is nearly full, and lets go of
// logs that are not needed.
func (w *behind) tend() error {
	if w.rows == nil {
		return nil
	}
	w.disk.commit.Lock()
	all, newest := w.before+w.logged, w.disk.logs.newest.Load()
	w.disk.commit.Unlock()
	idle := all == w.seen || w.disk.Short()
	if w.seen = all; newest != w.file {
		w.file, w.fileFrom = newest, all
	}
	if idle {
		if err := w.disk.Settle(); err != nil {
			return err
		}
	} else {
		notify(w.disk.unsynced)
	}
	// Storage begins a new file with a new memtable, and a few objects that change all the time never fill one.
	if all-w.fileFrom > w.most {
		if err := w.disk.FlushSoon(); err != nil {
			return err
		}
	}
	w.disk.commit.Lock()
	if idle {
		w.needed = max(w.needed, newest)
	}
	needed := w.needed
	w.disk.commit.Unlock()
	return w.disk.releaseLogs(needed)
}
