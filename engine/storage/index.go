package storage

import (
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// indexSlot is the home of IndexTree. It follows the real slots, and has a partition of its own.
const indexSlot object.Slot = object.Slots

// changeBuffer holds committed changes of IndexTree until they are merged into it, in order. No command reads that
// tree, so neither commits nor recovery need wait for its pages. Its readers and checkpoints merge the rest first.
type changeBuffer struct {
	// queued has chunks of opSet and opDelete. The latch of slot 0 guards it, so whoever takes one finds it logged.
	queued [][]byte
	spare  []byte // an empty chunk or nil, under the same latch
	// added and merged are running totals of bytes. recovered is the least backlog since recovery.
	added, merged, recovered atomic.Int64

	merging chan struct{} // a lock for the fields below, which is held while pages are read
	taken   []byte        // the chunk before queued
	at      int           // in taken
	keys    lookups
}

const (
	// The background merges full chunks. Writers help when they have added maxBacklog more than it has merged.
	indexChunk, maxBacklog = 32 << 10, 256 << 10
	// The pages of mergeTogether changes are read together, and changed under one hold of the latch.
	mergeTogether = 64
)

func (c *changeBuffer) backlog() int64 { return c.added.Load() - c.merged.Load() }

// Index returns IndexTree with all commits so far. It may block for long after recovery. The caller must unpin it.
func (db *DB) Index() *btree.Tree {
	db.data.Load().mergeIndex(0)
	return db.Tree(indexSlot, IndexTree)
}

// bufferIndex adds changes to the buffer, and reports whether they are well formed.
func (d *dataset) bufferIndex(entries []byte) bool {
	if d.db.replay != nil && !applyEntries(new(entryCount), entries) {
		return false
	}
	c := &d.index
	if n := len(c.queued); n == 0 || len(c.queued[n-1])+len(entries) > indexChunk {
		if n > 0 {
			c.spare = slices.Grow(c.spare, indexChunk)
			signal(d.db.buffered)
		}
		c.queued, c.spare = append(c.queued, c.spare), nil
	}
	last := &c.queued[len(c.queued)-1]
	*last = mem.Append(*last, entries)
	c.added.Add(int64(len(entries)))
	return true
}

func (db *DB) mergeLoop() {
	for await(db, db.buffered) {
		db.data.Load().mergeIndex(indexChunk / 2) // leave the chunk that was just begun
	}
}

// mergeIndex merges the changes so far, except for the last so many bytes. The caller holds no latch.
func (d *dataset) mergeIndex(except int64) {
	c := &d.index
	for goal := c.added.Load() - except; c.merged.Load() < goal; {
		d.mergeStep(goal)
	}
}

// mergeStep merges some changes, unless others have reached the goal meanwhile.
func (d *dataset) mergeStep(goal int64) {
	c := &d.index
	c.merging <- struct{}{}
	defer func() { <-c.merging }() // a disk failure may end the goroutine
	if c.merged.Load() >= goal {
		return
	}
	if c.at == len(c.taken) {
		p := d.partition(0)
		p.Lock()
		if cap(c.taken) <= 2*indexChunk {
			c.spare = c.taken[:0]
		}
		c.taken, c.at = c.queued[0], 0
		c.queued = slices.Delete(c.queued, 0, 1)
		p.Unlock()
	}
	n := d.mergeSome(c.taken[c.at:])
	c.at += n
	c.merged.Add(int64(n))
	c.recovered.Store(min(c.recovered.Load(), c.backlog()))
}

// mergeSome applies the first of some changes, and returns their length.
func (d *dataset) mergeSome(entries []byte) int {
	p, keys := d.partition(indexSlot), &d.index.keys
	p.Lock()
	if d.cleared {
		p.Unlock()
		return len(entries)
	}
	keys.tree, keys.all = d.tree(indexSlot, IndexTree).Pin(), keys.all[:0]
	p.Unlock()

	r := wire.NewReader(entries)
	for r.Len() > 0 && len(keys.all) < mergeTogether {
		applyEntry(keys, &r)
	}
	entries = entries[:len(entries)-r.Len()]
	btree.Prefetch(keys.all)
	keys.tree.Unpin()

	p.Lock()
	defer p.Unlock()
	if !d.cleared {
		t := d.tree(indexSlot, IndexTree)
		d.touchTree(t)
		version := t.Writable()
		version.Expect(len(entries))
		applyEntries(version, entries)
		t.Commit(version)
	}
	return len(entries)
}
