package disk

import (
	"cmp"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// Rows are in the order of their hashes, and callers cache those that they use. So a block of data is rarely needed
// twice, and the block cache is sized for the indexes and filters of the tables.

const (
	defaultBlockCacheLimit = 32 << 20
	// However small the tables are, the cache keeps this share of its limit, but no more than the default limit.
	minCacheShare = 8
	// indexEntryBytes is about what an index has for each block.
	indexEntryBytes = 32
)

// blockCache is Pebble's block cache. That has a fixed capacity, of which the unwanted part is kept reserved.
type blockCache struct {
	cache    *pebble.Cache
	outdated chan struct{} // signalled when the tables have changed

	mu          sync.Mutex // guards the fields below
	limit, size int64
	needed      int64  // by indexes and filters
	release     func() // ends the reservation
}

// init creates the cache. The caller must release its reference to it.
func (c *blockCache) init(limit int64) {
	c.limit = cmp.Or(limit, defaultBlockCacheLimit)
	c.cache, c.size, c.release = pebble.NewCache(c.limit), c.limit, func() {}
	c.outdated = make(chan struct{}, 1)
}

// BlockCacheBytes returns the current size of the block cache. Its memory is allocated as blocks are read.
func (d *Disk) BlockCacheBytes() int64 {
	d.blocks.mu.Lock()
	defer d.blocks.mu.Unlock()
	return d.blocks.size
}

// SetBlockCacheLimit replaces Options.BlockCacheLimit. The cache cannot grow beyond the limit that it was opened with.
func (d *Disk) SetBlockCacheLimit(limit int64) {
	c := &d.blocks
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit = min(cmp.Or(limit, defaultBlockCacheLimit), c.cache.MaxSize())
	c.resize()
}

// resize needs mu.
func (c *blockCache) resize() {
	if size := blockCacheSize(c.limit, c.needed); size != c.size {
		c.release()
		c.size, c.release = size, c.cache.Reserve(int(c.cache.MaxSize()-size))
	}
}

// blockCacheSize leaves a fifth for the blocks of data that pass through.
func blockCacheSize(limit, needed int64) int64 {
	return min(limit, max(needed/4*5, min(limit/minCacheShare, defaultBlockCacheLimit)))
}

func (d *Disk) fitBlockCache() {
	levels, err := d.db.SSTables()
	if err != nil { // the size stays
		return
	}
	d.blocks.mu.Lock()
	defer d.blocks.mu.Unlock()
	d.blocks.needed = indexAndFilterBytes(levels)
	d.blocks.resize()
}

func (d *Disk) blockCacheLoop() {
	for d.await(d.blocks.outdated) && d.sleep(time.Second) {
		d.fitBlockCache()
	}
}

// indexAndFilterBytes estimates them, since the exact sizes would take a read of each table. Pebble loads the
// statistics of a table in the background; until then they are zero.
func indexAndFilterBytes(levels [][]pebble.SSTableInfo) (sum int64) {
	for level, tables := range levels {
		for i := range tables {
			stats := &tables[i].TableStats
			blocks := max(stats.RawKeySize+stats.RawValueSize, tables[i].Size) / blockBytes
			if stats.NumEntries > 0 {
				blocks = min(blocks, stats.NumEntries)
			}
			sum += int64(blocks * indexEntryBytes)
			if level < len(levels)-1 {
				sum += int64(stats.NumEntries * bloomBitsPerKey / 8)
			}
		}
	}
	return sum
}
