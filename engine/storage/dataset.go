package storage

import (
	"cmp"
	"container/list"
	"errors"
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/throttle"
)

// dataset is all records and trees of one generation. Clearing the store replaces it, in constant time.
type dataset struct {
	db *DB
	generation
	partitions []*partition
	blocks     [Groups / blockGroups]*groupBlock // each guarded by its partition's latch; nil until first written
	pool       *btree.Pool                       // its Resident includes the tables and filters
	tombstones atomic.Int64                      // their bytes, in a store without a disk
	openTrees  atomic.Int64

	// saves counts the parts of checkpoints that are on disk. A row that was read without the latch is current if its
	// key is not in the table and saves has not changed.
	saves atomic.Uint64

	// These change only under all latches.
	cleared   bool
	snapshots []*Snapshot // those that need old values
	sealed    int         // the number of other open snapshots

	cache cacheState
	index changeBuffer
}

// partition is the records and trees of a range of slots.
type partition struct {
	// The latch guards all fields. It is held for single lookups and commits, or by a Latched.
	latch
	table  *hashTable
	used   [2]object.SlotSet // the slots that have a group, by space
	totals [2]Summary        // their counts

	trees   map[TreeID]*tree
	clock   list.List              // the trees in the order of eviction
	orphans map[TreeID]object.Slot // trees that are being built, and that no record refers to yet

	// The work of the next checkpoint.
	dirtyGroups []Group
	dirtyTrees  []*tree // some may have moved to another partition
}

// tree is an open tree.
type tree struct {
	btree.File
	id       TreeID
	position *list.Element // in partition.clock; nil without a disk, where it would only keep other trees alive
	home     atomic.Uint32 // its slot; changes under the latches of both
	dirty    bool          // it is in dirtyTrees
	stored   bool          // it may have rows
	dropped  bool          // on disk it stays open while it is pinned, so that its pages are counted and evicted

	redo        redo // nil if it has all its changes
	redoChanges entryCount
}

func compareTrees(a, b *tree) int { return cmp.Compare(a.id, b.id) }

func (t *tree) slot() object.Slot { return object.Slot(t.home.Load()) }

// treeBytes is the memory of an open tree without its pages.
const treeBytes = 400

func (db *DB) newDataset(g generation) *dataset {
	pool := &btree.Pool{} // without a disk it does not refer to d, so a pinned tree keeps nothing else alive
	d := &dataset{db: db, generation: g, pool: pool}
	d.index.merging = make(chan struct{}, 1)
	for range db.partitionOf(indexSlot) + 1 {
		d.partitions = append(d.partitions,
			&partition{table: newTable(), trees: map[TreeID]*tree{}, orphans: map[TreeID]object.Slot{}})
	}
	pool.Admit = func() bool {
		if db.data.Load().pool != pool {
			signal(db.maintain) // a reader of a cleared dataset also opens trees and loads inner pages
			return false
		}
		return db.admit()
	}
	if db.disk != nil {
		d.readPagesFrom(pool, db.disk)
		pool.Short = d.shortOfMemory
	}
	return d
}

func (d *dataset) readPagesFrom(pool *btree.Pool, rows disk.Reader) {
	db := d.db
	pool.Read, pool.Overlap, pool.Slow = d.pagesIn(rows), db.disk.Overlap, db.UsesDevice
	pool.Fail = func(err error) {
		if errors.Is(err, btree.ErrCorrupt) {
			err = fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
		}
		db.Fail(err)
	}
}

func (db *DB) partitionOf(slot object.Slot) int {
	return int(slot&^(blockGroups-1)) * db.options.Partitions / object.Slots
}

func (d *dataset) partition(slot object.Slot) *partition { return d.partitions[d.db.partitionOf(slot)] }

// slotPartitions returns all partitions but that of the index.
func (d *dataset) slotPartitions() []*partition { return d.partitions[:d.db.options.Partitions] }

// latchSet has one bit for each partition.
type latchSet uint64

func (db *DB) allLatches() latchSet { return db.latchOf(indexSlot)<<1 - 1 }

func (db *DB) latchOf(slot object.Slot) latchSet { return 1 << db.partitionOf(slot) }

func (d *dataset) lock(s latchSet) {
	for ; s != 0; s &= s - 1 {
		d.partitions[bits.TrailingZeros64(uint64(s))].Lock()
	}
}

func (d *dataset) unlock(s latchSet) {
	for ; s != 0; s &= s - 1 {
		d.partitions[bits.TrailingZeros64(uint64(s))].Unlock()
	}
}

// lock takes latches of the current dataset, and returns it.
func (db *DB) lock(s latchSet) *dataset {
	for {
		d := db.data.Load()
		d.lock(s)
		if !d.cleared {
			return d
		}
		d.unlock(s)
	}
}

// lockTree takes the latch of a tree, which may move meanwhile.
func (d *dataset) lockTree(t *tree) *partition {
	for {
		p := d.partition(t.slot())
		p.Lock()
		if p == d.partition(t.slot()) {
			return p
		}
		p.Unlock()
	}
}

// paceLatch paces a loop that does all its work under a latch. Releasing that in between is not enough: a sync.Mutex
// lets the loop take it again until a command has waited for a millisecond, and a batch needs it thousands of times.
func (db *DB) paceLatch() *throttle.Worker {
	if !db.checkpoints.background.Load() { // the store is being opened
		return nil
	}
	return throttle.DutyCycle{RestRatio: 1, MaxRest: time.Millisecond}.Start()
}

// The methods below need the latch of their slot.

// openTree returns a tree, which may have a redo.
func (d *dataset) openTree(slot object.Slot, id TreeID) *tree {
	t := d.partition(slot).trees[id]
	if t == nil {
		t = &tree{id: id, stored: true}
		t.Init(d.pool, uint64(id))
		d.addTree(slot, t)
	}
	return t
}

func (d *dataset) addTree(slot object.Slot, t *tree) {
	p := d.partition(slot)
	t.home.Store(uint32(slot))
	p.trees[t.id] = t
	if d.db.disk != nil {
		t.position = p.clock.PushBack(t)
	}
	d.openTrees.Add(1)
	d.pool.Resident.Add(treeBytes)
}

// touchTree has the next checkpoint save or delete a tree.
func (d *dataset) touchTree(t *tree) {
	if !t.dirty && d.db.disk != nil {
		p := d.partition(t.slot())
		t.dirty, p.dirtyTrees = true, append(p.dirtyTrees, t)
	}
}

func (d *dataset) closeTree(t *tree) {
	p := d.partition(t.slot())
	delete(p.trees, t.id)
	if t.position != nil {
		p.clock.Remove(t.position)
	}
	d.openTrees.Add(-1)
	d.pool.Resident.Add(-treeBytes)
}

// freeTree closes a dropped tree, if it is still open.
func (d *dataset) freeTree(t *tree) {
	if d.partition(t.slot()).trees[t.id] == t {
		t.Drop()
		d.closeTree(t)
	}
}

// accountTable counts the growth of a table that had before bytes.
func (d *dataset) accountTable(p *partition, before int64) {
	if grown := p.table.Bytes() - before; grown != 0 {
		d.pool.Resident.Add(grown)
	}
}
