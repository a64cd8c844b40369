package disk

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/internal/mem"
)

// maxReaders is about the queue depth for reads that need the device. All batches share it, since each reader takes a
// thread, and buffers out of the garbage collector's headroom.
const maxReaders = 32

// Reads from the page cache need only processors. They get up to cachedReaders goroutines, for cachedRows or more each.
const cachedReaders, cachedRows = 8, 8

// deviceTime is for how long a miss makes further ones likely.
const deviceTime = 50 * time.Millisecond

// If the file system cannot tell a miss, slowReads reads in a row that take slowRead count as one.
const slowReads, slowRead = 3, 250 * time.Microsecond

// reads is the state of the random reads from tables.
type reads struct {
	lookups  atomic.Int64 // calls of Disk.Get
	missedAt atomic.Int64 // in Unix nanoseconds; 0 after deviceTime
	slow     atomic.Int32 // see slowReads
	readers  atomic.Int32 // goroutines that Overlap has started
	batches  atomic.Int32 // running calls of Overlap
}

func (r *reads) noteMiss() { r.missedAt.Store(time.Now().UnixNano()) }

func (r *reads) noteDuration(began time.Time) {
	if time.Since(began) < slowRead {
		r.slow.Store(0)
	} else if r.slow.Add(1) >= slowReads {
		r.noteMiss()
	}
}

// UsesDevice reports whether a read has lately missed the page cache.
func (d *Disk) UsesDevice() bool {
	at := d.reads.missedAt.Load()
	if at != 0 && time.Since(time.Unix(0, at)).Abs() > deviceTime {
		d.reads.missedAt.CompareAndSwap(at, 0)
		at = 0
	}
	return at != 0 || d.options.AssumeDevice
}

// Overlap calls read n times, on the caller's goroutine and on as many others as are useful and free, and waits.
func (d *Disk) Overlap(n int, read func(i int)) {
	helpers := min(n/cachedRows, cachedReaders) - 1
	if d.UsesDevice() {
		helpers = n
	}
	var taken atomic.Int32
	next := func() int { return int(taken.Add(1)) - 1 }
	d.reads.batches.Add(1)
	defer d.reads.batches.Add(-1)
	var others sync.WaitGroup
	defer others.Wait()
	for i := next(); i < n; i = next() {
		for ; helpers > 0 && d.reads.readers.Load() < maxReaders-1 && int(taken.Load()) < n; helpers-- {
			d.reads.readers.Add(1)
			first := next()
			others.Go(func() {
				defer d.reads.readers.Add(-1)
				mem.GrowStack()
				for j := first; j < n; j = next() {
					read(j)
				}
			})
		}
		read(i)
	}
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
		return len(p), nil
	case missed:
		f.reads.noteMiss()
		if f.reads.batches.Load() > 0 {
			_ = f.Prefetch(offset, int64(len(p))) // only advice
			runtime.Gosched()
		}
	default:
		defer f.reads.noteDuration(time.Now())
	}
	return f.File.ReadAt(p, offset)
}
