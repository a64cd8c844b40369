package storage

import (
	"sync"
	"time"
)

// Pebble frees the space of deleted rows only after gigabytes of further checkpoints. A full compaction does so at
// once, and leaves one table to consult for each read.

// Compactions describes the full compactions since the store was opened.
type Compactions struct {
	// Count includes the one that is running. Scheduled means that another one follows it.
	Count     uint64
	Scheduled bool
	// Began is zero unless one is running.
	Began time.Time
	// Took and Failed are of the latest one that has ended.
	Took   time.Duration
	Failed bool
}

type compactor struct {
	due  chan struct{}
	peak int64 // of the data in memory, since it last caused a compaction; belongs to tickLoop

	mu sync.Mutex // guards Compactions
	Compactions
}

// Compact starts a checkpoint and a full compaction, after the one that is running. It does nothing in memory.
func (db *DB) Compact() {
	c := &db.compactor
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Scheduled = !c.Began.IsZero(); !c.Scheduled && !db.InMemory() {
		c.begin()
	}
}

func (c *compactor) begin() {
	c.Count, c.Began, c.Scheduled = c.Count+1, time.Now(), false
	signal(c.due)
}

// Compactions returns the current state.
func (db *DB) Compactions() Compactions {
	db.compactor.mu.Lock()
	defer db.compactor.mu.Unlock()
	return db.compactor.Compactions
}

func (db *DB) compactLoop() {
	for c := &db.compactor; await(db, c.due); {
		err := db.Checkpoint()
		if err == nil {
			err = db.disk.Compact(db.stop, func() bool { return !db.Failed() })
		}
		if err != nil && !db.stopping() {
			db.options.Logger.Warn("the store could not be compacted", "error", err.Error())
		}
		c.mu.Lock()
		c.Began, c.Took, c.Failed = time.Time{}, time.Since(c.Began), err != nil
		if c.Scheduled {
			c.begin()
		}
		c.mu.Unlock()
	}
}

// maxRewritten is how many bytes a compaction may rewrite for each that the data has lost.
const maxRewritten = 16

// compactIfShrunk starts a compaction once the data in memory has halved, by at least a quarter of a full log.
func (db *DB) compactIfShrunk() {
	c, data := &db.compactor, db.Resident()
	c.peak = max(c.peak, data)
	if lost := c.peak - data; lost >= max(data, db.options.CheckpointBytes/4) {
		c.peak = data
		if db.disk.Stats().Bytes <= maxRewritten*lost {
			db.Compact()
		}
	}
}
