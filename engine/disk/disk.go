package disk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// Options configure a Disk.
type Options struct {
	// Dir holds the store's files.
	Dir string
	// FS is the file system of Dir.
	FS FS
	// Now is the wall clock.
	Now func() time.Time
	// Random seeds the salts of log segments. It is used only during Open.
	Random *rand.Rand
	// Fatal is called at most once, when the store cannot continue. It must stop the node. Nothing is acknowledged
	// after the call.
	Fatal func(error)
	// Logger receives the store's messages.
	Logger *slog.Logger

	// OpenFiles is the approximate limit on open tables. 0 means 1000.
	OpenFiles int
	// Sync is the initial sync policy of the log.
	Sync SyncPolicy
	// BlockCacheLimit is the size up to which Pebble's block cache grows with the tables. 0 means 32 MiB.
	BlockCacheLimit int64
	// AssumeDevice makes UsesDevice always true, for tests.
	AssumeDevice bool
	// RecoverLegacy, if set, is called for a store of format 1 to 5 before Pebble opens it. It must move all rows into
	// Pebble's tables, because Pebble's log files are deleted afterwards.
	RecoverLegacy func(LegacyStore) error
}

// Disk is the directory of an open store. It is safe for concurrent use.
type Disk struct {
	options      Options
	guarded      FS // options.FS for writes that must not fail: see guardedFS
	lock         *pebble.Lock
	directory    directory
	db           *pebble.DB
	tableOptions sstable.WriterOptions
	log          atomic.Pointer[Log] // nil before OpenLog
	space        space
	reads        reads
	blocks       blockCache
	tempFiles    atomic.Uint64 // the number of the last temporary file
	ingestions   atomic.Int64
	ingesting    chan struct{} // a lock: see ingest
	turn         chan struct{} // see compactPart
	reclaimed    atomic.Int64  // the sum of Usage.Released before each Compact
	retrying     atomic.Bool   // see delayRepeated

	descriptorWaits chan struct{} // unbuffered, so that it tells of no past wait

	failed     atomic.Bool
	opened     atomic.Bool // Open has succeeded, so failures call Fatal
	openResult chan error
	openMu     sync.Mutex // guards openErr and setting opened
	openErr    error      // the first failure during Open

	ctx     context.Context // done once the store is closing
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Close syncs the log and closes all files. The Disk must not be in use.
func (d *Disk) Close() error { return errors.Join(d.shutDown(), d.unlock()) }

func (d *Disk) unlock() error {
	d.directory.close()
	return d.lock.Close()
}

// shutDown stops background work, and closes everything but the lock.
func (d *Disk) shutDown() (err error) {
	d.cancel()
	d.running.Wait()
	if log := d.log.Load(); log != nil {
		err = log.close()
	}
	if d.db != nil {
		err = errors.Join(err, d.db.Close())
	}
	return err
}

// Failed reports whether the store has failed. If so, nothing may be acknowledged.
func (d *Disk) Failed() bool { return d.failed.Load() }

// Fail stops the node, because the state of the files is unknown after a failed write. During Open it makes Open fail
// instead.
func (d *Disk) Fail(err error) {
	err = asBroken(err)
	if d.failOpening(err) {
		return
	}
	if d.failed.CompareAndSwap(false, true) {
		if errors.Is(err, ErrBroken) {
			d.writeBrokenMark(err)
		}
		d.options.Logger.Error("the store has failed, the node stops", "error", err)
		d.options.Fatal(err)
	}
}

// outcome returns the result of a write that must not fail. It fails the store if err is set, and returns ErrFailed if
// the store has failed, which covers the errors that guardedFS hides.
func (d *Disk) outcome(err error) error {
	if err != nil {
		d.Fail(fmt.Errorf("disk: %w", err))
	}
	if d.Failed() {
		return ErrFailed
	}
	return nil
}

// sleep waits for a duration. It returns false early if the store is closing.
func (d *Disk) sleep(duration time.Duration) bool {
	select {
	case <-time.After(duration):
		return true
	case <-d.ctx.Done():
		return false
	}
}

// await waits for a signal. It returns false if the store is closing or has failed.
func (d *Disk) await(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return !d.Failed()
	case <-d.ctx.Done():
		return false
	}
}

// notify sends a signal unless one is pending.
func notify(signal chan<- struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}
