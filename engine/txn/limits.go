package txn

import (
	"errors"
	"math"

	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/runs"
)

// Expensive work must not run where others wait for it: in a shard, or on a client's event loop. A txn function that
// exceeds the limits in this file is stopped, and restarted on another goroutine.

// MayAllocate reports whether the function may build a value of the given size here. If not, it must return, and is
// restarted on the slow path.
func (access *Access) MayAllocate(bytes int64) bool {
	return access.mayContinue(bytes > int64(access.base.RowBytes))
}

// mayTouch reports whether the function may touch the given number of rows here.
func (access *Access) mayTouch(rows int) bool {
	return access.mayContinue(rows > access.base.MaxShardScan)
}

// mayContinue reports whether the function may continue here. In a shard, expensive work moves it to the slow path.
func (access *Access) mayContinue(expensive bool) bool {
	if in := access.opts.Batch; in != nil {
		if err := in.CheckSlowPath(expensive); err != nil {
			access.fail(err)
		}
	}
	return access.failed == nil
}

// AllowLongScan declares that the function may scan many rows and change many cells, which lets it move to the slow
// path. It must be called before the first key is read.
func (access *Access) AllowLongScan() {
	access.longScan = true
	if in := access.opts.Batch; in != nil {
		in.AllowLongScan()
	}
}

const (
	// ScanLimit is how many rows a function may scan on its caller's goroutine: a few milliseconds' worth.
	ScanLimit = runs.MostRows
	// NoScanLimit lets a function scan any number of rows.
	NoScanLimit = math.MaxInt
)

// Reader is the Access as package lookup sees it when rows are read outside a shard. A function that exceeds its scan
// limit fails with lookup.ErrAgain.
type Reader Access

// Reader returns the Reader of the current function.
func (r *Runner) Reader() *Reader { return (*Reader)(&r.access) }

// Fail records the error of an unreadable row.
func (r *Reader) Fail(err error) { (*Access)(r).fail(err) }

// Ended reports whether the function has failed.
func (r *Reader) Ended() bool { return r.failed != nil }

// Step counts a scanned row, and reports whether the scan may continue.
func (r *Reader) Step() bool {
	r.scanned++
	if r.scanned > r.opts.ScanLimit {
		r.Fail(lookup.ErrAgain)
	}
	return r.scanned <= r.opts.ScanLimit
}

// MayRepeat reports whether the function can be restarted with a higher scan limit.
func (r *Reader) MayRepeat() bool { return r.opts.ScanLimit < NoScanLimit }

// MayWalk reports whether the function may scan a whole collection. If not, it fails with lookup.ErrAgain.
func (r *Reader) MayWalk() bool {
	if r.MayRepeat() {
		r.Fail(lookup.ErrAgain)
		return false
	}
	return true
}

// MayRead reports whether the function may read the given number of bytes of a long string.
func (r *Reader) MayRead(bytes int) bool { return bytes <= r.base.RowBytes || r.MayWalk() }

// Background holds the hooks of a function that runs on its own goroutine. Such a function may finish its task early,
// so that its first results are sent while it produces more.
type Background struct {
	// Finish finishes the task. It is nil once that has happened.
	Finish func()
	// Wait calls a blocking function and lets other long reads run meanwhile. stop is closed when the store closes.
	Wait func(wait func(stop <-chan struct{}))
}

// SetBackground sets the hooks of a function that runs on its own goroutine, or clears them with nil.
func (r *Runner) SetBackground(a *Background) { r.access.background = a }

// InBackground reports whether the function runs on its own goroutine.
func (access *Access) InBackground() bool { return access.background != nil }

// FinishEarly finishes the task successfully while its function continues. The task must not be touched afterwards.
func (access *Access) FinishEarly() {
	if finish := access.background.Finish; finish != nil {
		access.background.Finish = nil
		go finish()
	}
}

// Wait calls a function that blocks until a consumer takes the results so far. Other long reads may run meanwhile. stop
// is closed when the store closes.
func (access *Access) Wait(wait func(stop <-chan struct{})) { access.background.Wait(wait) }

// Abandon stops the function's scans, because its results are no longer wanted.
func (access *Access) Abandon() { access.fail(errAbandoned) }

// Failed returns the error that interrupted a read, or nil.
func (access *Access) Failed() error { return access.failed }

var errAbandoned = errors.New("abandoned")
