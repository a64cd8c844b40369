package storage

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/internal/mem"
)

// checkpoint writes everything that changed before a position of the log to Pebble, while commits continue.
//
// It is fuzzy: each record and each tree is saved as it is when its turn comes, in one of several ingestions. That is
// safe because the log is synced before each ingestion, and replaying it over newer values ends with the same result.
// Changes of summaries are not idempotent, so these are copied at the position, and ingested last, atomically with the
// manifest that moves the start of recovery there. Nor are the marks of changed entries, so each tree gets a stamp.
type checkpoint struct {
	*dataset
	manifest  manifest
	dirtied   btree.Changes
	groups    []dirtyGroup
	trees     []*tree
	treesDone int
	archive   *archive // nil until a reader needs it
	snapshots []*Snapshot

	ingest *disk.Ingest
	// What the ingest holds.
	takenGroups []*dirtyGroup
	takenTrees  []takenTree

	yielder mem.Yielder
	row     []byte
	chunk   chunk
}

type dirtyGroup struct {
	id      Group
	summary []byte
	deleted bool
}

type takenTree struct {
	*tree
	version *btree.Checkpoint
}

// ingestBytes is the size at which a checkpoint ingests what it has, which can then be evicted.
// After a checkpoint has found no disk space, it is starvedIngestBytes.
const ingestBytes, starvedIngestBytes = 32 << 20, 256 << 10

// Checkpoint saves all commits so far in Pebble, and frees their log. With disk.ErrNoSpace it can be repeated; any
// other error fails the store.
func (db *DB) Checkpoint() error {
	if db.InMemory() {
		return nil
	}
	all := &db.checkpoints
	all.running.Lock()
	defer all.running.Unlock()
	defer all.announceEnd()
	if db.log.End() == all.position() && !all.garbage.Load() {
		return nil
	}
	db.closeArchives(false)
	db.data.Load().mergeIndex(0) // so that its pages count for this checkpoint, and not for the next
	c := db.beginCheckpoint()
	err := c.write()
	all.starved.Store(errors.Is(err, disk.ErrNoSpace))
	if err != nil {
		c.abort()
		if !all.starved.Load() {
			db.Fail(fmt.Errorf("checkpoint: %w", err))
		}
		return err
	}

	all.logged.Store(uint64(c.manifest.position))
	all.dirtied.Set(&c.dirtied)
	all.garbage.Store(len(c.manifest.dropped)+len(all.archives) > 0 || all.oldest < c.generation)
	c.sealSnapshots()
	db.reviewFilters()
	db.log.Truncate(c.manifest.position)
	if !all.background.Load() { // the store is being opened
		c.evict()
	}
	return nil
}

// beginCheckpoint stops all commands, so it allocates first, to keep page faults outside the latches.
func (db *DB) beginCheckpoint() *checkpoint {
	groups, trees := db.countDirty()
	c := &checkpoint{ingest: db.disk.NewIngest()}
	c.groups, c.trees = prefaulted[dirtyGroup](groups), prefaulted[*tree](trees)
	summaries := prefaulted[byte](groups * usualSummary)

	d := db.lockBetweenCommits(db.allLatches())
	defer runtime.Gosched() // see latch.handOver
	defer d.unlock(db.allLatches())
	c.dataset, c.snapshots = d, slices.Clone(d.snapshots)
	c.dirtied.Set(&d.pool.Dirtied)
	c.manifest.generation = d.generation
	if db.replay == nil {
		c.manifest.position = db.log.End()
	}
	if d.index.backlog() > 0 {
		d.touchTree(d.tree(indexSlot, IndexTree))
	}
	for _, p := range d.partitions {
		for _, id := range p.dirtyGroups {
			g, start := d.group(id), len(summaries)
			summaries = g.append(summaries)
			c.groups = append(c.groups, dirtyGroup{id: id, summary: summaries[start:]})
			g.dirty, g.saving = false, true
		}
		for id, slot := range p.orphans {
			c.manifest.orphans = append(c.manifest.orphans, treeRef{slot, id})
		}
		c.trees = append(c.trees, p.dirtyTrees...)
		p.dirtyGroups, p.dirtyTrees = p.dirtyGroups[:0], nil
	}
	return c
}

func (db *DB) countDirty() (groups, trees int) {
	for _, p := range db.data.Load().partitions {
		p.Lock()
		groups, trees = groups+len(p.dirtyGroups), trees+len(p.dirtyTrees)
		p.handOver()
	}
	return groups, trees
}

// prefaulted returns an empty slice to which a little over n elements can be appended without a page fault.
func prefaulted[T any](n int) []T {
	s := make([]T, n+n/16)
	clear(s)
	return s[:0]
}

// usualSummary is the encoded size of a summary with one database.
const usualSummary = 136

// write writes the rows in the order of their keys.
func (c *checkpoint) write() error {
	if err := c.deleteGenerations(); err != nil {
		return err
	}
	c.mergeIndex(0)
	if err := c.writeData(); err != nil {
		return err
	}
	for _, g := range c.groups {
		c.row = c.summaryRow(c.row[:0], g.id)
		c.ingest.Set(c.row, g.summary)
	}
	c.ingest.Set([]byte(metadataRow), c.db.meta.encode())
	c.ingest.Set([]byte(manifestRow), c.manifest.encode())
	return c.commit()
}

// writeData writes the pages and records.
func (c *checkpoint) writeData() error {
	slices.SortFunc(c.trees, compareTrees)
	slices.SortFunc(c.groups, func(a, b dirtyGroup) int { return cmp.Compare(a.id, b.id) })
	if err := c.writeTrees(); err != nil {
		return err
	}
	for i := range c.groups {
		c.writeGroup(&c.groups[i])
		if err := c.ingestIfLarge(); err != nil {
			return err
		}
	}
	return nil
}

func (c *checkpoint) writeGroup(g *dirtyGroup) {
	c.takenGroups = append(c.takenGroups, g)
	p, buf := c.partition(SlotOf(g.id)), &c.chunk
	for at := tableCursor(0); at != tableEnd; buf.reset() {
		p.Lock()
		at = p.table.Collect(g.id, at, func(key Key, value []byte) {
			key.Name = mem.AsString(append(buf.values.Take(len(key.Name))[:0], key.Name...))
			buf.rows = append(buf.rows, row{key, detach(value, &buf.values)})
		})
		c.group(g.id).saving = at != tableEnd // see patch.go
		p.handOver()
		for i := range buf.rows {
			r := &buf.rows[i]
			g.deleted = g.deleted || len(r.value) == 0
			c.put(c.recordRow(c.row[:0], &r.key), r.value)
		}
	}
}

// put writes a row, or deletes it if value is empty.
func (c *checkpoint) put(key, value []byte) {
	c.row = key
	c.yielder.Add(len(key) + len(value))
	if len(value) == 0 {
		c.ingest.Delete(key)
	} else {
		c.ingest.Set(key, value)
	}
}

func (c *checkpoint) ingestIfLarge() error {
	limit := min(ingestBytes, c.db.options.CheckpointBytes/4)
	if c.db.checkpoints.starved.Load() {
		limit = starvedIngestBytes
	}
	if c.ingest.Size() < limit {
		return nil
	}
	return c.commit()
}

// commit ingests the rows so far, and marks them as saved.
func (c *checkpoint) commit() error {
	err := c.ingest.Commit() // it syncs the log first
	c.ingest = c.db.disk.NewIngest()
	if err != nil {
		return err
	}
	c.saves.Add(1)
	c.releaseTrees(true)
	worker := c.db.paceLatch()
	for _, g := range c.takenGroups {
		p := c.partition(SlotOf(g.id))
		for at := tableCursor(0); at != tableEnd; worker.Yield(c.db.stop) {
			p.Lock()
			before := p.table.Bytes()
			at = p.table.Saved(g.id, at, g.deleted)
			c.accountTable(p, before)
			p.handOver()
		}
	}
	c.takenGroups = nil
	c.db.admit()
	return nil
}

func (c *checkpoint) releaseTrees(saved bool) {
	for _, t := range c.takenTrees {
		p := c.lockTree(t.tree)
		t.EndCheckpoint(t.version, saved)
		p.handOver()
	}
	c.takenTrees = nil
}

// abort leaves the checkpoint's work to the next one.
func (c *checkpoint) abort() {
	c.ingest.Abort()
	c.releaseTrees(false)
	c.lock(c.db.allLatches())
	defer c.unlock(c.db.allLatches())
	for _, g := range c.groups {
		c.touch(c.partition(SlotOf(g.id)), g.id)
	}
	for i, t := range c.trees {
		if i >= c.treesDone {
			t.dirty = false
		}
		if t.dropped || t.Dirty() || t.redo != nil {
			c.touchTree(t)
		}
	}
}

// deleteGenerations deletes the rows of cleared datasets. It comes first, because it may free the space for the rest.
func (c *checkpoint) deleteGenerations() error {
	all := &c.db.checkpoints
	oldest := all.oldestInUse(c.generation)
	if oldest > all.oldest {
		// The summaries go too. Recovery does not miss them, since it replays the clearing.
		if err := c.db.log.Sync(); err != nil {
			return err
		}
		// A range deletion would leave the tables of level 0 until later writes cause a compaction.
		for _, tag := range []byte{tagPage, tagRecord, tagSummary} {
			if err := c.db.disk.Drop(all.oldest.prefix(nil, tag), oldest.prefix(nil, tag)); err != nil {
				return err
			}
		}
		all.oldest = oldest
	}
	c.manifest.oldest = all.oldest
	return nil
}

func (c *checkpoint) sealSnapshots() {
	c.lock(c.db.allLatches())
	defer c.unlock(c.db.allLatches())
	for _, s := range c.snapshots {
		if i := slices.Index(c.dataset.snapshots, s); i >= 0 {
			s.seal()
			c.dataset.snapshots = slices.Delete(c.dataset.snapshots, i, i+1)
		}
	}
}
