package storage

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
)

// checkpointer decides when checkpoints run, and holds back writers that outpace them.
type checkpointer struct {
	due        chan struct{} // a checkpoint is wanted
	lagging    chan struct{} // one is wanted if the lag is still high
	background atomic.Bool   // checkpointLoop runs
	starved    atomic.Bool   // the last checkpoint found no disk space
	stuck      atomic.Bool   // writers have reached stopLag without a free file descriptor; ends with the checkpoint
	garbage    atomic.Bool   // the last checkpoint left rows that readers still needed

	// The log's position and btree.Pool.Dirtied at the start of the last complete checkpoint.
	logged  atomic.Uint64
	dirtied btree.Changes

	running  sync.Mutex // held during a checkpoint; guards the two fields below
	archives []*archive
	oldest   generation // no earlier one has rows

	mu      sync.Mutex    // guards the fields below
	ended   chan struct{} // closed at the end of the next checkpoint
	retired []*dataset    // cleared, but perhaps still being read
}

func (c *checkpointer) init() {
	c.due, c.lagging, c.ended = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{})
}

func (c *checkpointer) position() disk.Position { return disk.Position(c.logged.Load()) }

func (c *checkpointer) nextEnd() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

func (c *checkpointer) announceEnd() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stuck.Store(false)
	close(c.ended)
	c.ended = make(chan struct{})
}

func (c *checkpointer) retire(d *dataset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if d.db.log != nil { // nobody reads during recovery
		c.retired = append(c.retired, d)
	}
}

func (c *checkpointer) retiredDatasets() []*dataset {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.retired)
}

// oldestInUse forgets the retired datasets that nobody reads, and returns the oldest generation that is needed.
func (c *checkpointer) oldestInUse(current generation) generation {
	for _, d := range c.retiredDatasets() {
		if d.generation >= current || d.hasReaders() {
			current = min(current, d.generation)
			continue
		}
		c.mu.Lock()
		c.retired = slices.DeleteFunc(c.retired, func(other *dataset) bool { return other == d })
		c.mu.Unlock()
	}
	return current
}

// hasReaders reports whether a snapshot or a pinned tree needs the rows of a cleared dataset.
func (d *dataset) hasReaders() bool {
	d.lock(d.db.allLatches())
	defer d.unlock(d.db.allLatches())
	for _, p := range d.partitions {
		for _, t := range p.trees {
			if t.Pinned() {
				return true
			}
		}
	}
	return len(d.snapshots)+d.sealed > 0
}

const (
	// dirtyShare limits unsaved data, which cannot be evicted, to a share of the cache, but not below minDirty.
	dirtyShare, minDirty = 4, 1 << 20
	// tailLogBytes is the length of log that takes about as long to replay as a leaf takes to read.
	tailLogBytes = 2 << 10
	// An entry of a tree takes about as long to replay as entryLogBytes of log, however short it is.
	entryLogBytes = 192
	// A checkpoint is due at a lag of 1. Writers pause from slowLag on, up to maxPause per group commit, and wait for
	// the checkpoint at stopLag.
	slowLag, stopLag = 1.5, 2.5
	maxPause         = 8 * time.Millisecond
)

// lag returns how much was written since the last checkpoint, relative to the limits on the log and on unsaved data.
// Inner pages have an allowance of their own: random writes change all of them, and they stay in memory in any case.
func (db *DB) lag() float64 {
	c := &db.checkpoints
	start := c.position()
	logged := int64(db.log.End() - start)
	now, then := &db.data.Load().pool.Dirtied, &c.dirtied
	replay := max(logged, (now.Entries.Load()-then.Entries.Load())*entryLogBytes) +
		(now.Tails.Load()-then.Tails.Load())*tailLogBytes
	limit := db.dirtyLimit()
	dirty := logged + now.Leaves.Load() - then.Leaves.Load() + max(0, now.Inner.Load()-then.Inner.Load()-limit*3/2)
	return max(float64(replay)/float64(db.options.CheckpointBytes), float64(dirty)/float64(limit))
}

// dirtyLimit returns at how many unsaved bytes a checkpoint is due. They may all be pages of one tree, which is
// ingested at once, so they must also fit on the disk.
func (db *DB) dirtyLimit() int64 {
	limit := db.cacheBytes.Load()
	if s := db.disk.Space(); s.Headroom > 0 {
		limit = min(limit, s.Headroom+max(s.Spare, 0))
	}
	return max(limit/dirtyShare, minDirty)
}

// Throttle starts the background work that commits have caused, and delays the caller if that lags.
func (db *DB) Throttle() {
	d := db.data.Load()
	d.mergeIndex(d.index.recovered.Load() + maxBacklog)
	if db.log == nil {
		return
	}
	c := &db.checkpoints
	signal(db.written)
	db.admit()
	db.paceWriter()
	if db.lag() < 1 || c.starved.Load() || c.stuck.Load() {
		return
	}
	if !c.background.Load() { // the store is being opened
		_ = db.Checkpoint() // an error other than ErrNoSpace fails the store
		return
	}
	ended := c.nextEnd()
	lag := db.lag()
	if lag < 1 {
		return
	}
	signal(c.lagging)
	switch {
	case lag >= stopLag && !db.Failed():
		db.awaitCheckpoint(ended)
	case lag >= slowLag:
		select {
		case <-ended:
		case <-time.After(time.Duration(float64(maxPause) * (lag - slowLag) / (stopLag - slowLag))):
		}
	}
}

// awaitCheckpoint waits for the end of a checkpoint, unless the store lacks a file descriptor. The caller may be an
// event loop, which frees descriptors by closing connections. Writes are then refused instead, as on a full disk.
func (db *DB) awaitCheckpoint(ended <-chan struct{}) {
	select {
	case <-ended:
	case <-db.stop.Done():
	case <-db.disk.DescriptorWaits():
		c := &db.checkpoints
		c.mu.Lock()
		began := c.ended == ended && c.stuck.CompareAndSwap(false, true)
		c.mu.Unlock()
		if began {
			db.options.Logger.Error("writes that add data are refused until a checkpoint has a file descriptor")
		}
	}
}

func (db *DB) checkpointLoop() {
	c := &db.checkpoints
	defer c.announceEnd()
	for !db.stopping() {
		select {
		case <-db.stop.Done():
		case <-c.due:
			_ = db.Checkpoint() // an error other than ErrNoSpace fails the store
		case <-db.log.Lost():
			_ = db.Checkpoint()
		case <-c.lagging:
			if db.lag() >= 1 {
				_ = db.Checkpoint()
			}
		}
	}
}

func (db *DB) checkpointIfSpace() error {
	if err := db.Checkpoint(); !errors.Is(err, disk.ErrNoSpace) {
		return err
	}
	return nil
}
