// Package batch has what the tasks of an applier make of keys, until it is written.
//
// A Batch belongs to one applier, and is used again and again:
//
//  1. A task asks for a key with Find. The batch loads it when it is the first to ask, and has it from then on (key.go). Cells in rows are read when somebody looks
//     at them (rows.go).
//  2. The task puts the object that it has made in the key's place. The tasks after it find that. The cells of a large object go into rows (keep.go).
//  3. Commit writes all keys that have changed in one batch of storage, and then shows them to readers (commit.go). Forget ends the batch.
//
// A batch does not know who its tasks are, nor in which order they come.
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

// Base is what the batches of one store have in common.
type Base struct {
	Disk        *disk.Disk
	Cache       *cache.Cache
	Keys        *lookup.Keys
	Present     *presence.Keys
	Expiring    *expiry.Counts
	Generations *generation.Keeper
	Hints       *hint.Ledger
	Room        *quota.Account
	Watched     *watch.Keys
	Observer    *watch.Observer

	Now func() time.Time
	// InlineBytes is how many bytes of cells of a collection are kept with the object, and RowBytes how long a row may be.
	InlineBytes, RowBytes int
	// RowsWithin is how many rows a body that may go far comes to, before it is to run beside the applier.
	RowsWithin int

	// Sequence is the number of the last batch, and RunBytes bounds the runs for readers of one applier.
	Sequence atomic.Uint64
	RunBytes atomic.Int64
	// Changes counts the writes and merges that have changed a key for clients, and the keys that Clear has removed.
	Changes atomic.Uint64
	// Underway are the commits that readers may see a part of.
	Underway underway.Commits
}

// Batch is what an applier has loaded and changed of keys since it last committed. One goroutine at a time may use it.
type Batch struct {
	lookup.Part // what readers use, too

	// Summaries are those of the applier's slots, Backlog their latest changes and Runs the rows that the last walks came to.
	Summaries summary.Shard
	Backlog   *backlog.Log
	Runs      runs.Applier
	// Apply writes a batch of storage.
	Apply func(*disk.Batch) error
	// Fail takes why a body is to end, when a row cannot be read.
	Fail func(error)

	base  *Base
	cache *cache.Writer
	body  body

	keys  map[object.Key]*Key
	most  int // the most keys that there have been
	order []*Key
	free  []*Key
	last  *Key // that was asked for: a task comes to its key several times
	ahead ahead
	hints hints

	objects object.Arena
	seen    seenMaps
	points  disk.Points    // for rows of cells, by name
	rows    *disk.Iterator // for walks over them
	blocks  *disk.Iterator // for those of texts

	// What is to be written, and taken note of afterwards.
	stored    *disk.Batch
	dues      *disk.Batch // the part of stored that has the rows of deadlines
	changes   []summary.Change
	deltas    []backlog.Entry
	filled    []*generation.Filling // what the batch makes something of
	long      []*long               // rows whose pieces were written before
	woken     []object.Key          // watched keys that the batch has changed
	observed  []watch.Change        // all that it has, while somebody observes
	name, row []byte                // reused, as is cellName
	cellName  []byte
}

// keptKeys is for how many keys, and their objects, memory is kept for the next batch.
const keptKeys = 4 << 10

// New returns the batch of the applier with a number, which has the slots from first on that are below end.
func New(base *Base, index, first, end int) *Batch {
	b := &Batch{base: base, Apply: base.Disk.Apply, cache: base.Cache.NewWriter(), keys: map[object.Key]*Key{}, Backlog: backlog.New(0)}
	b.Summaries.Begin(index, first, end)
	b.Runs.Walk, b.points.Disk = b.walkRows, base.Disk
	return b
}

// body is how the body that runs may read.
type body struct {
	leaves bool // it may begin again beside the applier
	far    bool // it may walk over many rows
	left   bool // it is to begin again
	walked int  // rows of large collections
}

// ErrBeside ends a body that is to begin again beside the applier: it has met a long row, or has walked far.
var ErrBeside = errors.New("a long row")

// Begin begins a body. leaves says that it may end with ErrBeside.
func (b *Batch) Begin(leaves bool) { b.body = body{leaves: leaves} }

// Far says that the body may walk over many rows.
func (b *Batch) Far() { b.body.far = true }

// Leave returns ErrBeside when the body is to begin again for what it is about to do, else nil.
func (b *Batch) Leave(much bool) error {
	if !b.body.leaves || !much {
		return nil
	}
	b.body.left = true
	return ErrBeside
}

// left reports whether the body is to begin again.
func (b *Batch) left() bool { return b.body.left }

// step is called for each row of the store that a body comes to, and ends the walk when it returns false.
func (b *Batch) step() bool {
	if !b.body.leaves || !b.body.far {
		return true
	}
	if b.body.walked++; b.body.walked > b.base.RowsWithin && !b.body.left {
		b.Fail(b.Leave(true))
	}
	return !b.body.left
}

// mayRead reports whether a body may read so many bytes of a text. Else it begins again beside the applier.
func (b *Batch) mayRead(bytes int) bool {
	err := b.Leave(bytes > b.base.RowBytes)
	if err != nil {
		b.Fail(err)
	}
	return err == nil
}

// Unreadable ends the body that needed a row, and the node.
func (b *Batch) Unreadable(err error) {
	b.base.Disk.Fail(err)
	b.Fail(err)
}

// CloseRows ends the reading of rows. What is read after that is as of then.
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

// Forget ends the batch: its keys, and the objects that were decoded or made for it.
func (b *Batch) Forget() {
	if n := len(b.order); n > keptKeys || b.most > fewKeys && 16*n < b.most { // a map keeps its size, and each clear goes through it
		b.keys, b.most = map[object.Key]*Key{}, 0
	} else {
		clear(b.keys)
		b.most = max(b.most, n)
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
	if clear(b.order); len(b.order) > keptKeys {
		b.order = nil
	}
	b.order, b.last = b.order[:0], nil
	clear(b.deltas)
	b.deltas = b.deltas[:0]
	b.objects.Clear()
	b.hints.forget()
}

// fewKeys is up to how many keys a map is kept, however few the next batches have.
const fewKeys = 1 << 10
