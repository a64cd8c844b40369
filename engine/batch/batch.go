// Package batch holds the uncommitted changes of a shard, and commits them.
//
// Each shard has one Batch, which it reuses for every group commit:
//
//  1. A task gets a key with Find, which loads it on first use (key.go). Cells in rows are read lazily (rows.go).
//  2. The task stores its resulting object with Put, and later tasks see it. The cells of a large object go into rows
//     (keep.go).
//  3. Commit writes all changed keys in one disk batch and then publishes them to readers (commit.go). Reset ends the
//     batch.
//
// A batch knows nothing of tasks or their order.
package batch

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/backlog"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/generation"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/presence"
	"github.com/kindredkv/kindred/engine/quota"
	"github.com/kindredkv/kindred/engine/runs"
	"github.com/kindredkv/kindred/engine/summary"
	"github.com/kindredkv/kindred/engine/underway"
	"github.com/kindredkv/kindred/engine/watch"
)

// Base is the state shared by all batches of a store.
type Base struct {
	Disk        *disk.Disk
	Cache       *cache.Cache
	Keys        *lookup.Keys
	Present     *presence.Keys
	Expiring    *expiry.Counts
	Generations *generation.Keeper
	Hints       *hint.Ledger
	Memory      *quota.Account
	Watched     *watch.Keys
	Observer    *watch.Observer

	Now func() time.Time
	// InlineBytes is the maximum size of a collection's cells in the object's row, and RowBytes the maximum size of a
	// row.
	InlineBytes, RowBytes int
	// MaxShardScan is how many rows a txn function that allows long scans may read before it moves to the slow path.
	MaxShardScan int

	// Sequence is the number of the last batch. RunBytes limits the runs that each shard caches for readers.
	Sequence atomic.Uint64
	RunBytes atomic.Int64
	// Changes counts the writes and merges that have changed a key for clients, and the keys that Clear has removed.
	Changes atomic.Uint64
	// Underway tracks the commits in progress, of which readers could see a part.
	Underway underway.Commits
}

// Batch holds the keys that a shard has loaded and changed since its last commit. It is not safe for concurrent use.
type Batch struct {
	lookup.Part // shared with readers

	// Summaries has the Merkle trees and counts of the shard's slots, Backlog their recent deltas, and Runs the rows
	// cached from the latest scans.
	Summaries summary.Shard
	Backlog   *backlog.Log
	Runs      runs.Applier
	// Apply writes a disk batch.
	Apply func(*disk.Batch) error
	// Fail fails the running txn function, for example when a row is unreadable.
	Fail func(error)

	base  *Base
	cache *cache.Writer
	fn    funcState

	keys     map[object.Key]*Key
	peakKeys int // the peak size of keys
	order    []*Key
	free     []*Key
	last     *Key // the last key requested: a task uses its key several times
	prefetch prefetch
	hints    hints

	objects object.Arena
	seen    seenMaps
	points  disk.Points    // for point lookups of cells
	rows    *disk.Iterator // for scans of cells
	blocks  *disk.Iterator // for blocks of long strings

	// What the commit writes and then publishes.
	stored      *disk.Batch
	expiryRows  *disk.Batch // the expiry index rows, appended to stored
	changes     []summary.Change
	deltas      []backlog.Entry
	generations []*generation.Filling // new generations that the commit attaches to objects
	long        []*preparedRow        // long rows whose pieces were written on the slow path
	woken       []object.Key          // watched keys that the batch has changed
	observed    []watch.Change        // all changed keys, while the observer is on
	name, row   []byte                // scratch buffers, like cellName
	cellName    []byte
}

// keptKeys is the number of keys whose memory is kept for the next batch.
const keptKeys = 4 << 10

// New returns the batch of the shard with the given index, which owns the slots in [first, end).
func New(base *Base, index, first, end int) *Batch {
	b := &Batch{
		base: base, Apply: base.Disk.Apply, cache: base.Cache.NewWriter(), keys: map[object.Key]*Key{},
		Backlog: backlog.New(0),
	}
	b.Summaries.Begin(index, first, end)
	b.Runs.Walk, b.points.Disk = b.scanRows, base.Disk
	return b
}

// funcState tracks whether the running txn function must move to the slow path.
type funcState struct {
	mayRunSlow bool // it may restart on the slow path
	longScan   bool // it allows long scans
	restart    bool // it must restart
	scanned    int  // rows of large collections
}

// ErrSlowPath stops a txn function that must restart on the slow path, because it met a long row or scanned too many
// rows.
var ErrSlowPath = errors.New("the task restarts on the slow path")

// Begin starts a txn function. mayRunSlow says whether it may fail with ErrSlowPath.
func (b *Batch) Begin(mayRunSlow bool) { b.fn = funcState{mayRunSlow: mayRunSlow} }

// AllowLongScan declares that the function may scan many rows.
func (b *Batch) AllowLongScan() { b.fn.longScan = true }

// CheckSlowPath returns ErrSlowPath if the upcoming work is expensive and the function may take the slow path.
func (b *Batch) CheckSlowPath(expensive bool) error {
	if !b.fn.mayRunSlow || !expensive {
		return nil
	}
	b.fn.restart = true
	return ErrSlowPath
}

// restarting reports whether the function must restart.
func (b *Batch) restarting() bool { return b.fn.restart }

// countRow counts a scanned row of the store, and reports whether the scan may continue.
func (b *Batch) countRow() bool {
	if !b.fn.mayRunSlow || !b.fn.longScan {
		return true
	}
	b.fn.scanned++
	if b.fn.scanned > b.base.MaxShardScan && !b.fn.restart {
		b.Fail(b.CheckSlowPath(true))
	}
	return !b.fn.restart
}

// mayRead reports whether the function may read the given number of bytes of a long string. If not, it restarts on the
// slow path.
func (b *Batch) mayRead(bytes int) bool {
	err := b.CheckSlowPath(bytes > b.base.RowBytes)
	if err != nil {
		b.Fail(err)
	}
	return err == nil
}

// Unreadable fails both the function that needed a row and the store.
func (b *Batch) Unreadable(err error) {
	b.base.Disk.Fail(err)
	b.Fail(err)
}

// CloseRows closes the iterators, so that later reads see the current state of the store.
func (b *Batch) CloseRows() {
	err := b.points.Close()
	for _, iter := range []**disk.Iterator{&b.blocks, &b.rows} {
		if *iter != nil {
			err = errors.Join(err, (*iter).Close())
			*iter = nil
		}
	}
	if err != nil {
		b.base.Disk.Fail(fmt.Errorf("read cells: %w", err))
	}
}

// Reset ends the batch, and frees its keys and the objects decoded or built for it.
func (b *Batch) Reset() {
	// maps never shrink, and clear takes time proportional to their capacity
	if n := len(b.order); n > keptKeys || (b.peakKeys > fewKeys && 16*n < b.peakKeys) {
		b.keys, b.peakKeys = map[object.Key]*Key{}, 0
	} else {
		clear(b.keys)
		b.peakKeys = max(b.peakKeys, n)
	}
	for _, k := range b.order {
		if k.Rows != nil {
			b.seen.give(k.Rows.seen)
		}
		*k = Key{}
		if len(b.free) < keptKeys {
			b.free = append(b.free, k)
		}
	}
	clear(b.order)
	if len(b.order) > keptKeys {
		b.order = nil
	}
	b.order, b.last = b.order[:0], nil
	clear(b.deltas)
	b.deltas = b.deltas[:0]
	b.objects.Clear()
	b.hints.reset()
}

// fewKeys is the size up to which a map is reused, however small the next batches are.
const fewKeys = 1 << 10
