package disk

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/internal/mem"
)

// maxReaders is the number of goroutines, and so the queue depth, for reads that need the device.
const maxReaders = 32

// Reads from the page cache need only processors. They get up to cachedReaders goroutines, for cachedRows or more each.
const cachedReaders, cachedRows = 8, 8

// A miss of the page cache counts for recentReads hits, and at most for recentTime.
const recentReads, recentTime = 8, 20 * time.Millisecond

// reads is the state of the random reads from tables.
type reads struct {
	missed   atomic.Int32 // recentReads after a miss of the page cache, counted down by hits
	missedAt atomic.Int64 // in Unix nanoseconds
	batches  atomic.Int32 // running calls of Concurrently
}

func (r *reads) noteMiss() {
	r.missedAt.Store(time.Now().UnixNano())
	r.missed.Store(recentReads)
}

// MissesPageCache reports whether one of the latest reads has needed the device.
func (d *Disk) MissesPageCache() bool {
	r := &d.reads
	if r.missed.Load() > 0 && time.Since(time.Unix(0, r.missedAt.Load())).Abs() > recentTime {
		r.missed.Store(0)
	}
	return r.missed.Load() > 0
}

// Concurrently calls read with ranges that cover n lookups, and waits.
//
// Neighbors share the cost of opening a table, but Pebble takes them for a scan and reads ahead. So they stay together
// only while the page cache has the tables.
func (d *Disk) Concurrently(n int, read func(from, to int)) {
	parts := min(n, max(1, n/cachedRows), cachedReaders)
	if d.MissesPageCache() {
		parts = n
	}
	var taken atomic.Int32
	work := func() {
		for i := int(taken.Add(1)); i <= parts; i = int(taken.Add(1)) {
			read(n*(i-1)/parts, n*i/parts)
		}
	}

	d.reads.batches.Add(1)
	defer d.reads.batches.Add(-1)
	var others sync.WaitGroup
	defer others.Wait()
	for range min(parts, maxReaders) - 1 {
		others.Go(func() {
			mem.GrowStack()
			work()
		})
	}
	work()
}

// tableFile is a table that is open for random reads.
//
// A goroutine that blocks in a read keeps its processor until the runtime notices, which takes about as long as an SSD
// does. So a reader first only starts the transfer, and lets the others of its batch start theirs.
type tableFile struct {
	File
	reads *reads
}

func (f tableFile) ReadAt(p []byte, offset int64) (int, error) {
	switch done, missed := readCached(f.File, p, offset); {
	case done:
		if f.reads.missed.Load() > 0 {
			f.reads.missed.Add(-1)
		}
		return len(p), nil
	case missed:
		f.reads.noteMiss()
		if f.reads.batches.Load() > 0 {
			_ = f.Prefetch(offset, int64(len(p))) // only advice
			runtime.Gosched()
		}
	}
	return f.File.ReadAt(p, offset)
}
