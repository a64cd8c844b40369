package txn

import (
	"errors"
	"runtime"
)

// Expensive work must not run where others wait for it: in a shard, or on a client's event loop. A txn function that
// exceeds the limits in this file is stopped, and restarted on another goroutine.

var (
	// ErrRestart stops a function that must run again where nobody waits for it.
	ErrRestart = errors.New("the function restarts in the background")
	// ErrNeedsShard stops a function that must run again in shards that it does not hold.
	ErrNeedsShard = errors.New("the function needs its shards")
)

// ScanLimit is how many cells a read may scan on its caller's goroutine.
const ScanLimit = 4096

// MayAllocate reports whether the function may build a value of the given size here. If not, it must return, and is
// restarted.
func (access *Access) MayAllocate(bytes int64) bool {
	return access.mayContinue(bytes > int64(access.base.LongBytes) || (access.inPlace && bytes > maxInPlaceBytes))
}

// MayCopy is MayAllocate for the sum of all its calls in a function. Cells of large collections are counted as they are
// read.
func (access *Access) MayCopy(bytes int) bool {
	access.copied += bytes
	tooMuch := access.copied > access.base.LongBytes || (access.inPlace && access.copied > maxInPlaceCopy)
	return !tooMuch || access.mayContinue(true)
}

// MayScan is MayAllocate for a number of cells to read. Asking first saves a scan that would be stopped and repeated.
func (access *Access) MayScan(cells int) bool {
	switch {
	case access.inPlace:
		return access.mayContinue(cells > maxInPlaceScan)
	case access.opts.ReadOnly || access.opts.Transaction:
		return access.mayContinue(cells > ScanLimit)
	default:
		return access.mayTouch(cells)
	}
}

// mayTouch is MayAllocate for a number of cells to change.
func (access *Access) mayTouch(cells int) bool {
	return access.mayContinue(cells > access.base.MaxShardScan)
}

func (access *Access) mayContinue(expensive bool) bool {
	if expensive && access.opts.MayRestart {
		access.fail(ErrRestart)
	}
	return access.failed == nil
}

// declineInPlace stops a function that runs in place, and reports whether it did.
func (access *Access) declineInPlace() bool { return access.inPlace && !access.mayContinue(true) }

// OnSlowPath reports whether the function has its own goroutine, because it is expensive.
func (access *Access) OnSlowPath() bool { return access.opts.Optimistic || access.InBackground() }

// RunOptimistically declares that a transaction is slow, and asks to run it without holding its shards. If it reports
// false, the function must return, and is restarted that way.
func (access *Access) RunOptimistically() bool {
	access.slow = true
	return !access.opts.Transaction || !access.opts.MayRestart || access.mayContinue(true)
}

// RequireShards declares that the function depends on more than its keys, or has side effects, so it must hold its
// shards. If it reports false, the function must return, and is restarted that way.
func (access *Access) RequireShards() bool {
	if access.opts.Optimistic {
		access.fail(ErrNeedsShard)
	} else if access.opts.Transaction {
		access.opts.MayRestart = false
	}
	return !access.opts.Optimistic && !access.Stopped()
}

// Stopped reports whether the function is going to run again. Its scans end early from then on, and lookups may find
// nothing, so it must not loop on their results.
func (access *Access) Stopped() bool {
	return access.failed == ErrRestart || access.failed == ErrNeedsShard
}

// A function yields after every yieldSteps commands or keys, once it has taken quickSteps.
const quickSteps, yieldSteps = 8192, 256

// pace is called at each step of a function. While the garbage collector has the other processors, an event loop would
// otherwise wait for the end of a long function's time slice, which is 10 to 20 ms.
func (access *Access) pace() {
	access.steps++
	if access.steps%yieldSteps == 0 && access.steps >= quickSteps {
		runtime.Gosched()
	}
}

// limit is the record.Limit of a function.
type limit Access

// Scan implements record.Limit.
func (l *limit) Scan() bool {
	l.scanned++
	return (*Access)(l).MayScan(l.scanned)
}

// maxMisses is how many lookups may need the disk while others wait.
const maxMisses = 64

// Miss implements record.Limit.
func (l *limit) Miss() bool {
	if l.misses++; l.misses > maxMisses && (l.opts.MayRestart || l.encodesInShard) {
		(*Access)(l).fail(ErrRestart)
		return false
	}
	return true
}

// MayRead implements record.Limit.
func (l *limit) MayRead(bytes int) bool {
	return bytes <= l.base.LongBytes || (*Access)(l).mayContinue(true)
}

// ReadCell implements record.Limit.
func (l *limit) ReadCell(bytes int) bool {
	access := (*Access)(l)
	return access.MayCopy(bytes) && (bytes <= maxInPlaceBytes || !access.declineInPlace())
}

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

var errAbandoned = errors.New("abandoned")
