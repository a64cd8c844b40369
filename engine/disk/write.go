package disk

import (
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/dirty"
	"github.com/kindredkv/kindred/engine/object"
)

// SyncPolicy says when an acknowledged write is on disk, by the names of Redis's appendfsync.
type SyncPolicy int32

const (
	// SyncEverySecond syncs once a second: a crash loses at most about a second of this store's newest writes.
	SyncEverySecond SyncPolicy = iota
	// SyncAlways syncs before acknowledging; writes that wait at the same time share one sync.
	SyncAlways
	// SyncNever leaves it to the operating system.
	SyncNever
)

// Batch is changes of rows that are written all or none.
type Batch struct {
	disk    *Disk
	rows    *pebble.Batch
	kept    []dirty.Row  // rows that go to the log only
	stored  []object.Key // objects whose rows go to the tables at once
	cleared [2]object.Slot
	size    int // bytes of rows when it was committed: the queue takes rows over, and Pebble empties a large batch
	room    []byte
}

// NewBatch returns an empty batch. It must be closed after use.
func (d *Disk) NewBatch() *Batch { return &Batch{disk: d, rows: d.db.NewBatch()} }

// Set writes a row.
func (b *Batch) Set(key, row []byte) error { return b.rows.Set(key, row, nil) }

// Delete removes a row.
func (b *Batch) Delete(key []byte) error { return b.rows.Delete(key, nil) }

// DeleteRange removes the rows from first on that are below end.
func (b *Batch) DeleteRange(first, end []byte) error { return b.rows.DeleteRange(first, end, nil) }

// Add adds the changes of another batch.
func (b *Batch) Add(other *Batch) error {
	b.kept, b.stored = append(b.kept, other.kept...), append(b.stored, other.stored...)
	return b.rows.Apply(other.rows, nil)
}

// Len is the size of the batch in bytes.
func (b *Batch) Len() int { return max(b.rows.Len(), b.size) }

// Empty reports whether nothing was added.
func (b *Batch) Empty() bool { return b.rows.Empty() }

// Reset empties the batch, for it to be used again.
func (b *Batch) Reset() {
	b.rows.Reset()
	clear(b.kept)
	clear(b.stored)
	b.kept, b.stored, b.cleared, b.size = b.kept[:0], b.stored[:0], [2]object.Slot{}, 0
}

// Close ends the use of the batch.
func (b *Batch) Close() error { return b.rows.Close() }

// Apply commits a batch under the sync policy. The batch must be reset before it is used again.
func (d *Disk) Apply(b *Batch) error {
	if d.SyncsEach() {
		return d.ApplySynced(b)
	}
	return d.ApplyLazily(b)
}

// SyncsEach reports whether Apply waits for the disk.
func (d *Disk) SyncsEach() bool { return SyncPolicy(d.policy.Load()) == SyncAlways }

// ApplySynced commits a batch, which is on disk when it returns.
func (d *Disk) ApplySynced(b *Batch) error { return d.apply(b, d.syncOption()) }

// ApplyLazily commits a batch that need not be on disk before a later one is.
func (d *Disk) ApplyLazily(b *Batch) error { return d.apply(b, pebble.NoSync) }

func (d *Disk) apply(b *Batch, o *pebble.WriteOptions) error {
	began := time.Now()
	d.commit.Lock()
	defer d.commit.Unlock()
	synced, err := d.write(b, o.Sync)
	if err != nil {
		return err
	}
	if err := d.behind.committed(b); err != nil {
		return err
	}
	if !synced {
		d.ahead.Add(int64(b.Len()))
		d.trail.wrote(b.Len())
		d.stalls.note(time.Since(began))
	}
	d.noteApplied(synced)
	notify(d.unsynced)
	return nil
}

// write commits a batch so that it survives the death of the process: it is in recent when write returns, or it is
// synced. commit is held.
func (d *Disk) write(b *Batch, sync bool) (synced bool, err error) {
	recorded := true
	if !d.InMemory() {
		b.room = d.recent.appendName(b.room[:0])
		if err := b.rows.LogData(b.room, nil); err != nil {
			return false, err
		}
		recorded = d.recent.add(b.rows.Repr())
	}
	b.size = b.rows.Len()
	switch {
	case !recorded:
		err = d.writeNow(b.rows, pebble.Sync)
		d.recent.rewind()
	case sync:
		err = d.writeNow(b.rows, pebble.Sync)
	case d.queue.takes(b.rows, len(b.kept)):
		b.rows, err = d.queue.add(b.rows)
	default:
		err = d.writeNow(b.rows, pebble.NoSync)
	}
	return sync || !recorded, err
}

// writeNow gives a batch to Pebble, behind all that is queued.
func (d *Disk) writeNow(b *pebble.Batch, o *pebble.WriteOptions) error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	return d.outcome(d.db.Apply(b, o))
}

// outcome is that of a write to storage. What the disk has refused was not kept, though storage does not know; what it
// had taken before may have been.
func (d *Disk) outcome(err error) error {
	if err == nil && d.failed.Load() {
		return ErrFailed
	}
	return err
}

// syncOption is a durable write, where there is a log to sync.
func (d *Disk) syncOption() *pebble.WriteOptions {
	if d.InMemory() {
		return pebble.NoSync
	}
	return pebble.Sync
}

// SetSync changes the sync policy of the writes to come.
func (d *Disk) SetSync(p SyncPolicy) { d.policy.Store(int32(p)) }

// syncLoop syncs the log once a second while there is something to sync, and keeps the clock's ceiling ahead.
func (d *Disk) syncLoop() {
	for {
		select {
		case <-d.unsynced:
		case <-d.stop:
			return
		}
		select {
		case <-time.After(time.Second):
		case <-d.recent.full:
		case <-d.stop:
			return
		}
		if err := d.clock.Extend(); err != nil {
			d.Fail(err)
		}
		if SyncPolicy(d.policy.Load()) == SyncEverySecond || d.recentFull() {
			if err := d.Sync(); err != nil {
				d.Fail(fmt.Errorf("sync: %w", err))
			}
		}
		notify(d.behind.due) // that may take longer than the next sync can wait
	}
}

// recentFull reports whether it takes a sync to go on with recent.
func (d *Disk) recentFull() bool {
	d.commit.Lock()
	defer d.commit.Unlock()
	return d.recent.at > recentBytes
}

// Sync returns when all that was committed before the call is on disk.
func (d *Disk) Sync() error {
	if d.InMemory() {
		return nil
	}
	d.commit.Lock()
	through, turned := d.applied.Load(), d.recent.beginTurn()
	d.ahead.Store(0)
	d.commit.Unlock()
	err := d.queue.catchUp()
	if err == nil {
		err = d.outcome(d.db.LogData(nil, pebble.Sync))
	}
	if turned && err == nil {
		d.commit.Lock()
		d.recent.turning = false
		d.commit.Unlock()
	}
	if err == nil {
		d.noteSynced(through)
		d.lastSync.Store(d.options.Now().UnixMilli())
	}
	return err
}

// FlushSoon has what is in memory written to tables, for the room of what was removed to be given back.
func (d *Disk) FlushSoon() error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	_, err := d.db.AsyncFlush()
	return err
}

// Flush returns when what is in memory has been written to tables.
func (d *Disk) Flush() error {
	if err := d.queue.catchUp(); err != nil {
		return err
	}
	return d.db.Flush()
}
