package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// ErrClosed says that the store had been closed or had failed before anything was done.
var ErrClosed = errors.New("the store is closed")

// ErrFailed says that the store has failed while it was writing: what was written may be there when it is opened again.
var ErrFailed = errors.New("the store has failed, the write may be kept")

// ErrLocked says that another process, or another store of this one, has the directory open.
var ErrLocked = errors.New("the store is in use")

// Options say where the rows are, and what is told of them. The seams to the outside are FS, Now, Random and Fatal.
type Options struct {
	// Dir holds the store's files. Empty: the store is kept in memory and forgotten on Close.
	Dir string
	// FS is the file system of Dir.
	FS FS
	// Now is the wall clock.
	Now func() time.Time
	// Random draws the number of a new store.
	Random *rand.Rand
	// Fatal is called, at most once, when the disk fails in a way that the store cannot go on from. It must stop the
	// node; no acknowledgement follows the call.
	Fatal func(error)
	// Logger takes the store's log.
	Logger *slog.Logger

	// OpenFiles bounds the files with data that are held open, but for a few; 0: 1000.
	OpenFiles int
	// MemoryBytes is about what a store in memory may take as a whole; 0 is no bound. The sizes of its parts go by it.
	MemoryBytes int64
	// Sync is the policy to begin with.
	Sync SyncPolicy
	// DirtyBytes is about how many bytes of rows may be in the log and in memory only. 0: none.
	DirtyBytes int64
	// QueuedRows is from how many rows on another goroutine puts a commit into the memtable. 0: never.
	QueuedRows int
}

// Disk keeps the rows of one store, in files or in memory. All its methods may be called from any goroutine.
type Disk struct {
	options Options
	db      *pebble.DB
	lock    *pebble.Lock

	identity
	syncMarks
	// commit orders commits: Pebble's pipeline makes concurrent committers wait for each other anyway. It guards
	// writing applied.
	commit   sync.Mutex
	policy   atomic.Int32 // the SyncPolicy in force
	lastSync atomic.Int64 // Unix milliseconds
	ahead    atomic.Int64 // bytes of commits since the last Sync began
	space    space
	logs     *logs
	behind   behind
	queue    queue
	recent   recent
	stalls   stalls
	trail    trail

	opened   atomic.Bool // the store is open, and the disk must not refuse anything any more
	replayed atomic.Bool // Pebble has opened, with what was in its log
	failed   atomic.Bool
	opening  chan error            // how opening the store has ended
	fault    atomic.Pointer[error] // what storage found to be broken while it was opened
	settling sync.Mutex            // orders the end of opening and what storage finds

	unsynced chan struct{} // a write is not yet synced
	stop     chan struct{}
	running  sync.WaitGroup
}

// Open opens the rows in o.Dir, or makes a new store there. A directory that another process uses is refused. begin
// reads what the rest of the store begins with. Storage may end its goroutine when it finds the files broken.
func Open(o Options, begin func(*Disk) error) (*Disk, error) {
	d := &Disk{options: o, unsynced: make(chan struct{}, 1), stop: make(chan struct{}), opening: make(chan error, 1)}
	d.options.FS = patient{o.FS, d.opened.Load, o.Logger}
	d.policy.Store(int32(o.Sync))
	d.space.init()
	d.behind.disk, d.behind.due, d.trail.due = d, make(chan struct{}, 1), make(chan struct{}, 1)
	d.queue.disk, d.queue.start = d, d.queue.helpers.Go
	err := d.open(begin)
	if err == nil {
		return d, nil
	}
	if d.lock != nil {
		err = errors.Join(err, d.lock.Close())
	}
	return nil, fmt.Errorf("open store %q: %w", o.Dir, err)
}

func (d *Disk) open(begin func(*Disk) error) error {
	if !d.InMemory() {
		// A directory that cannot be made is no broken store, whatever the reason.
		if err := makeDirectory(d.options.FS, d.options.Dir); err != nil {
			return err
		}
		if mark := d.brokenMark(); mark.present && !mark.doubtful() {
			return mark.err()
		}
		if err := d.headless(); err != nil {
			return err
		}
	}
	watched := !d.InMemory() && d.space.begin(&d.options)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err, gaveUp := fmt.Errorf("%w: storage gave up", ErrBroken), true // unless fill returns
		defer func() {
			d.endOpening(err)
			if gaveUp && d.db != nil {
				_ = d.db.Close() // comes last, for it may wait for what storage has left locked
			}
		}()
		err, gaveUp = d.fill(begin), false
		if err != nil {
			if d.db != nil {
				err = errors.Join(err, d.recent.close(), d.db.Close())
			}
			return
		}
		d.running.Go(d.syncLoop)
		if !d.InMemory() {
			d.whenever(d.trail.due, "sync", d.syncTrail)
			d.whenever(d.behind.due, "write behind", d.behind.tend)
		}
		if watched {
			d.running.Go(d.spaceLoop)
		}
	}()
	err := asBroken(<-d.opening)
	if err != nil { // Pebble may still be closing, and has the directory locked until then
		select {
		case <-ended:
		case <-time.After(longestEnding):
		}
	}
	return err
}

// fill opens Pebble, and reads what the store begins with.
func (d *Disk) fill(begin func(*Disk) error) (err error) {
	if d.db, err = openPebble(d); err != nil {
		return err
	}
	d.replayed.Store(true)
	if err = d.checkFormat(); err != nil {
		return err
	}
	if err = d.recheck(); err != nil {
		return err
	}
	clean, err := d.identify()
	if err != nil {
		return err
	}
	if err = d.recoverLogged(clean); err != nil {
		return err
	}
	d.behind.begin()
	d.recent = recent{
		fs: d.options.FS, dir: d.options.Dir, store: uint64(d.node), run: d.epoch, full: make(chan struct{}, 1),
	}
	if !d.InMemory() {
		if err := d.recent.begin(); err != nil {
			d.options.Logger.Warn("no files for recent commits: every commit will be synced", "error", err)
		}
	}
	if err = d.startMarks(); err != nil {
		return err
	}
	if err = begin(d); err != nil {
		return err
	}
	return d.settle()
}

// longestEnding is how long a store that does not open is waited for. Pebble may try for ever to flush to a full disk.
const longestEnding = time.Second

// settle makes the store open, unless storage has found something broken since it began: a compaction may.
func (d *Disk) settle() error {
	d.settling.Lock()
	defer d.settling.Unlock()
	if fault := d.fault.Load(); fault != nil {
		return *fault
	}
	d.opened.Store(true)
	return nil
}

// foundOpening notes what was found to be broken while the store is being opened. It reports whether it is.
func (d *Disk) foundOpening(err error) bool {
	d.settling.Lock()
	defer d.settling.Unlock()
	if d.opened.Load() {
		return false
	}
	d.fault.CompareAndSwap(nil, &err)
	return true
}

// endOpening tells how opening the store has ended, the first time.
func (d *Disk) endOpening(err error) {
	if fault := d.fault.Load(); fault != nil {
		err = *fault
	}
	select {
	case d.opening <- err:
	default:
	}
}

// Close syncs, and marks the store clean. Nobody may use it any more.
func (d *Disk) Close() error {
	close(d.stop)
	d.running.Wait()
	var err error
	if !d.failed.Load() {
		if err = d.behind.settle(0, object.Slots); err == nil {
			err = d.markClean()
		}
		if err == nil {
			err = d.recent.remove()
		}
	}
	d.queue.end()
	err = errors.Join(err, d.behind.end(), d.recent.close())
	return errors.Join(err, d.db.Close(), d.lock.Close())
}

// whenever has a goroutine do some work each time it is due, until the store is closed. The store fails with the work.
func (d *Disk) whenever(due <-chan struct{}, what string, work func() error) {
	d.running.Go(func() {
		for !d.Failed() {
			select {
			case <-due:
			case <-d.stop:
				return
			}
			if err := work(); err != nil {
				d.Fail(fmt.Errorf("%s: %w", what, err))
			}
		}
	})
}

// InMemory reports that the rows are forgotten on Close.
func (d *Disk) InMemory() bool { return d.options.Dir == "" }

// Failed reports that the store has failed: nothing may be acknowledged any more.
func (d *Disk) Failed() bool { return d.failed.Load() }

// Fail stops the node: after a failed write nobody can tell what is on disk. A store that is being opened just does not
// open.
func (d *Disk) Fail(err error) {
	err = asBroken(err)
	if d.foundOpening(err) {
		return
	}
	if d.failed.CompareAndSwap(false, true) {
		if errors.Is(err, ErrBroken) {
			d.condemn(err)
		}
		d.options.Logger.Error("the store has failed, the node stops", "error", err)
		d.options.Fatal(err)
	}
}

// Condemn stops the node and leaves word that the store must not be used any more: the next start sets it aside.
func (d *Disk) Condemn(reason error) { d.Fail(fmt.Errorf("%w: %w", ErrBroken, reason)) }

// Stats are figures of the storage.
type Stats struct {
	// Bytes is what the files hold. Logs are laid out ahead and take more, and what was set aside is no part of the
	// store.
	Bytes int64
	// Free is what the disk has free, 0 where that is not known. Short says that it is so little that what adds to the
	// store is refused, and Refused how many tasks were.
	Free    int64
	Short   bool
	Refused uint64
	// Stalls counts the commits without a sync that took more than 20 ms. LongestCommit is the longest of all without
	// one.
	Stalls        uint64
	LongestCommit time.Duration
	// DirtyRows is how many rows are in the log and in memory, and not in the tables yet.
	DirtyRows int
	// Logged is how many bytes were written to the log.
	Logged uint64
	// LastSync is when the log was last synced; zero before the first time.
	LastSync time.Time
	// Levels and compaction, for operators that look for the cause of a slow disk.
	Flushes, Compactions int64
	ReadAmplification    int
}

// Stats are the figures of now.
func (d *Disk) Stats() Stats {
	m := d.db.Metrics()
	out := Stats{
		Bytes:             int64(m.DiskSpaceUsage()),
		Free:              d.space.free.Load(),
		Short:             d.space.short.Load(),
		Refused:           d.space.refused.Load(),
		Stalls:            d.stalls.count.Load(),
		LongestCommit:     time.Duration(d.stalls.longest.Load()),
		Logged:            m.WAL.BytesIn,
		Flushes:           m.Flush.Count,
		Compactions:       m.Compact.Count,
		ReadAmplification: m.ReadAmp(),
	}
	if d.behind.rows != nil {
		out.DirtyRows = d.behind.rows.Len()
	}
	if at := d.lastSync.Load(); at != 0 {
		out.LastSync = time.UnixMilli(at)
	}
	return out
}

// identity is what a store knows of itself.
type identity struct {
	node      causal.Node
	epoch     uint64
	clock     *causal.Clock
	recentRun uint64        // the run whose latest commits count, where the log lacks them; 0 for none
	found     causal.Time   // the ceiling of times that was on disk when the store was opened
	ceiling   atomic.Uint64 // that of now, a causal.Time
}

// Node is the number that the store's dots carry.
func (d *Disk) Node() causal.Node { return d.node }

// Epoch counts the times that the store was opened, from 1.
func (d *Disk) Epoch() uint64 { return d.epoch }

// Clock issues the store's times. No two runs of the store issue the same time.
func (d *Disk) Clock() *causal.Clock { return d.clock }
