package storage

import (
	"runtime"
	"sync/atomic"
	"time"
)

// cacheState is the state of eviction and warming. Except for its atomic fields it belongs to maintainLoop.
type cacheState struct {
	coldBlocks  atomic.Int32 // those with a filter
	filterBytes int64        // of all filters
	review      atomic.Bool  // some block may need warming
	unreviewed  int          // how many blocks warming has yet to look at
	block       Group        // the first group of the next of those
	warming     *warming     // nil unless a block is being scanned
	chunk       chunk        // of warming
	unevictable int64        // the bytes that the last sweep has left of a cleared dataset

	// The hand of the CLOCK sweep. It passes all groups, and then the trees of each partition.
	group     Group
	segment   tableCursor
	partition int
	trees     int // passed in this partition
}

// SetCacheBytes changes the limit on the records and pages that a store on disk keeps in memory.
func (db *DB) SetCacheBytes(n int64) {
	if before := db.cacheBytes.Swap(n); n > before && db.disk != nil {
		db.reviewFilters()
	}
	db.admit()
}

// admit starts eviction if the cache is full, and reports whether it may take something that was read from disk.
func (db *DB) admit() bool {
	limit := db.cacheBytes.Load()
	excess := db.Resident() - limit
	if excess <= 0 || db.disk == nil {
		return true
	}
	signal(db.maintain)
	return excess < limit/32
}

// cacheLimit returns how many bytes the dataset may keep in memory: none once it is cleared.
func (d *dataset) cacheLimit() int64 {
	if d.db.data.Load() != d {
		return 0
	}
	return d.db.cacheBytes.Load()
}

// shortOfMemory reports whether little of the cache is free.
func (d *dataset) shortOfMemory() bool { return d.pool.Resident.Load() >= d.db.cacheBytes.Load()/8*7 }

// evictPause is how long eviction waits when everything in memory is unsaved or in use.
const evictPause = 20 * time.Millisecond

func (db *DB) maintainLoop() {
	for await(db, db.maintain) {
		for more := true; more && !db.stopping(); runtime.Gosched() {
			db.evictCleared()
			d := db.data.Load()
			if enough := d.evict(); !enough {
				await(db, time.After(evictPause))
			}
			more = d.warm()
		}
	}
}

// evictCleared evicts what is saved of the cleared datasets that readers keep alive, and again when these have grown.
func (db *DB) evictCleared() {
	for _, d := range db.checkpoints.retiredDatasets() {
		if d.pool.Resident.Load()-d.cache.unevictable > min(db.cacheBytes.Load()/32, 1<<20) && d.hasReaders() {
			d.evict()
			d.cache.unevictable = d.pool.Resident.Load()
		}
	}
}

// evict frees memory if the cache is full, and reports whether it fits afterwards.
func (d *dataset) evict() bool {
	limit := d.cacheLimit()
	if d.pool.Resident.Load() <= limit {
		return true
	}
	d.dropFilters()
	worker := d.db.paceLatch()
	// The rest of this sweep, one that clears the used flags, one that evicts, and one for the mini-pages it leaves.
	for ends, c := 0, &d.cache; ends < 4; worker.Yield(d.db.stop) {
		switch {
		case d.pool.Resident.Load() <= limit-min(limit/64, 1<<20):
			return true
		case c.group < Groups:
			d.evictRecords()
		case c.partition < len(d.partitions):
			d.evictPages()
		default:
			c.group, c.partition = 0, 0
			ends++
		}
	}
	return false
}

// tombstoneShare limits the tombstones that eviction spares to a share of the cache.
const tombstoneShare = 8

// keepsTombstones reports whether tombstones stay in memory. They are about to be reaped, and finding one on disk takes
// a scan of its slot.
func (d *dataset) keepsTombstones(p *partition) bool {
	return p.table.tombstoneBytes*int64(d.db.options.Partitions) < d.cacheLimit()/tombstoneShare
}

// evictRecords moves the hand over one segment.
func (d *dataset) evictRecords() {
	c := &d.cache
	p := d.partition(SlotOf(c.group))
	p.Lock()
	defer p.Unlock()
	if d.usedGroup(c.group) == nil {
		for c.group < Groups && d.partition(SlotOf(c.group)) == p && d.usedGroup(c.group) == nil {
			c.group++
		}
		return
	}
	before := p.table.Bytes()
	c.segment = p.table.Evict(c.group, c.segment, d.keepsTombstones(p), func(hash uint64) { d.addCold(c.group, hash) })
	d.accountTable(p, before)
	if c.segment == tableEnd {
		c.group, c.segment = c.group+1, 0
	}
}

// evictNodes is how many pages eviction passes under one hold of the latch.
const evictNodes = 64

// evictPages moves the hand over some pages of one tree.
func (d *dataset) evictPages() {
	c := &d.cache
	p := d.partitions[c.partition]
	p.Lock()
	defer p.Unlock()
	if c.trees >= p.clock.Len() {
		c.partition, c.trees = c.partition+1, 0
		return
	}
	t := p.clock.Front().Value.(*tree)
	switch end := t.Evict(evictNodes); {
	case t.Idle() && !t.dirty:
		d.closeTree(t)
	case end:
		p.clock.MoveToBack(t.position)
		c.trees++
	}
}
