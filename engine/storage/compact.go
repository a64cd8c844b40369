package storage

import (
	"sync"
	"sync/atomic"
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
	due   chan struct{}
	paced atomic.Uint64 // the position in the log up to which writers have paused; 0 unless a compaction runs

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
	policy := compactionPolicy{minGain: db.options.CheckpointBytes / 4}
	for !db.stopping() {
		select {
		case <-db.stop.Done():
		case <-db.compactor.due:
			took := db.compact()
			policy.ended(time.Now(), took)
		case now := <-time.After(time.Second):
			if db.Failed() {
				return
			}
			if reason := policy.due(now, db.disk.Usage(), db.Resident()); reason != "" {
				db.options.Logger.Debug("compacting the store", "reason", reason)
				db.Compact()
			}
		}
	}
}

func (db *DB) compact() (took time.Duration) {
	c := &db.compactor
	c.paced.Store(uint64(db.log.End()))
	defer c.paced.Store(0)
	err := db.checkpointIfSpace()
	if err == nil {
		err = db.disk.Compact(db.stop, gapAfter)
	}
	if err != nil && !db.stopping() {
		db.options.Logger.Warn("the store could not be compacted", "error", err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Began, c.Took, c.Failed = time.Time{}, time.Since(c.Began), err != nil
	if c.Scheduled {
		c.begin()
	}
	return c.Took
}

// paceWriter keeps writers from filling the disk faster than a running compaction frees it.
func (db *DB) paceWriter() {
	paced := &db.compactor.paced
	from := paced.Load()
	if from == 0 {
		return
	}
	to := uint64(db.log.End())
	if pause := spacePause(int64(to-from), db.disk.Space()); pause > 0 && paced.CompareAndSwap(from, to) {
		await(db, time.After(pause))
	}
}
