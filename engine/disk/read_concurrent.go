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

// The device counts as in use while reads wait for it for one part in deviceShare of the time. The precautions of
// callers cost more than rarer misses of the page cache do. A miss waits for at least minWait.
const deviceShare, minWait = 20, 100 * time.Microsecond

// The waits are a leaky bucket. The device is in use above deviceLevel, and for at most deviceTime after a miss.
const deviceLevel, deviceTime = deviceShare * time.Millisecond, 50 * time.Millisecond

// If the file system cannot tell a miss, the reads after slowReads in a row that take slowRead count as misses.
const slowReads, slowRead = 2, 250 * time.Microsecond

// reads is the state of the random reads from tables.
type reads struct {
	lookups atomic.Int64 // calls of Disk.Get
	emptyAt atomic.Int64 // when the bucket of waits runs empty, in Unix nanoseconds; 0 after that
	slow    atomic.Int32 // see slowReads
	readers atomic.Int32 // goroutines that Overlap has started
	batches atomic.Int32 // running calls of Overlap
}

// level returns the content of the bucket. One that is impossibly full means that the clock was set back.
func level(emptyAt int64, now time.Time) time.Duration {
	if left := time.Unix(0, emptyAt).Sub(now); left > 0 && left <= 2*(deviceLevel+deviceTime) {
		return left
	}
	return 0
}

// noteMiss adds a wait. Concurrent calls may lose one.
func (r *reads) noteMiss(wait time.Duration) {
	now := time.Now()
	filled := level(r.emptyAt.Load(), now) + max(wait, minWait)*deviceShare
	r.emptyAt.Store(now.Add(min(filled, deviceLevel+deviceTime)).UnixNano())
}

// noteDuration guesses whether a read was a miss.
func (r *reads) noteDuration(took time.Duration) {
	if took < slowRead {
		r.slow.Store(0)
	} else if r.slow.Add(1) > slowReads {
		r.noteMiss(took)
	}
}

// UsesDevice reports whether reads have lately spent much time on misses of the page cache.
func (d *Disk) UsesDevice() bool {
	var waits time.Duration
	if at := d.reads.emptyAt.Load(); at != 0 {
		if waits = level(at, time.Now()); waits == 0 {
			d.reads.emptyAt.CompareAndSwap(at, 0)
		}
	}
	return waits > deviceLevel || d.options.AssumeDevice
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
	done, missed := readCached(f.File, p, offset)
	if done {
		return len(p), nil
	}
	if missed && f.reads.batches.Load() > 0 {
		_ = f.Prefetch(offset, int64(len(p))) // only advice
		runtime.Gosched()
	}
	began := time.Now()
	n, err := f.File.ReadAt(p, offset)
	if missed {
		f.reads.noteMiss(time.Since(began))
	} else {
		f.reads.noteDuration(time.Since(began))
	}
	return n, err
}
