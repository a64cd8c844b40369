package batch

import (
	"cmp"
	"slices"

	"github.com/kindredkv/kindred/engine/backlog"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/summary"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Commit writes all changed keys atomically, and only then publishes them to readers.
func (b *Batch) Commit() error {
	b.sortKeys()
	b.changes = b.changes[:0]
	for _, k := range b.order {
		if k.changed {
			k.digest = k.Object.Context.Digest()
			b.changes = append(b.changes, changeOf(k))
		}
	}
	var err error
	if len(b.changes)+len(b.hints.changed) > 0 {
		b.base.Underway.Begin()
		defer b.base.Underway.End()
		seq, node := b.base.Sequence.Add(1), uint64(b.base.Disk.Node())
		mutant.Reach(mutant.BeforeCommit, node)
		b.hideRuns()
		if err = b.withRanks(func() error { return b.write(seq) }); err == nil {
			mutant.Reach(mutant.AfterCommit, node)
			b.publish(seq)
		}
	}
	if len(b.changes) == 0 {
		err = b.withRanks(func() error { return err })
	}
	if err == nil {
		b.fillCache()
		b.notifyDropped()
	}
	return err
}

// sortKeys sorts the changed keys into row order. Neighbors in Pebble's memtable are reached through the same skip list
// nodes, which then stay in the CPU cache.
func (b *Batch) sortKeys() {
	for _, k := range b.order {
		if k.changed {
			k.position = row.PlaceOf(k.Key)
		}
	}
	slices.SortFunc(b.order, func(a, b *Key) int { return cmp.Compare(a.position, b.position) })
}

// changeOf returns the effect of a changed key on its slot's summary. k.Record must still be the old record.
func changeOf(k *Key) summary.Change {
	c := summary.Change{Slot: k.position.Slot(), Bucket: uint8(k.position.Position().Bucket()), DB: k.Key.DB}
	c.Leaf = merkle.Leaf(k.Key, k.Record.Digest()) ^ merkle.Leaf(k.Key, k.digest)
	if mutant.TreesMissMerges && k.Object.Birth == 0 {
		c.Leaf = 0
	}
	if k.Before != nil {
		c.Count(k.Before, -1)
	}
	if k.Object.OrNone() != nil {
		c.Count(k.Object, 1)
	}
	return c
}

// write writes one disk batch with the rows of objects, cells, the expiry index, hints and summaries.
func (b *Batch) write(seq uint64) error {
	if b.stored == nil {
		b.stored = b.base.Disk.NewBatch()
	}
	if b.expiryRows == nil {
		b.expiryRows = b.base.Disk.NewBatch()
	}
	out := b.stored
	defer b.endGenerations()
	if b.base.Disk.Failed() {
		return disk.ErrFailed // Pebble may still be using the batch that failed
	}
	for _, k := range b.order {
		if k.changed {
			if err := b.stage(out, k, seq); err != nil {
				return err
			}
		}
	}
	if !b.expiryRows.Empty() { // added together to keep neighbors adjacent: see sortKeys
		if err := out.Add(b.expiryRows); err != nil {
			return err
		}
		b.expiryRows.Reset()
	}
	if err := b.writeHints(out); err != nil {
		return err
	}
	if len(b.changes) > 0 {
		if err := b.Summaries.Stage(out, seq, b.changes); err != nil {
			return err
		}
	}
	if err := b.Apply(out); err != nil {
		return err
	}
	if out.Len() > maxKeptBatch {
		b.stored = nil
		return out.Close()
	}
	out.Reset()
	return nil
}

// maxKeptBatch is the size above which the buffer of a disk batch or a row is freed rather than reused.
const maxKeptBatch = 1 << 20

// stage adds all rows of a changed key to a disk batch.
func (b *Batch) stage(out *disk.Batch, k *Key, seq uint64) error {
	b.name = row.AppendKeyAt(b.name[:0], k.position, k.Key)
	b.Offers.Write(k.Key, seq)
	old, long := row.PiecesOf(k.Record.Row())
	if long && !keepsBlocks(k.Object, old) {
		k.dropped = append(k.dropped, row.Generation{Slot: k.Key.Slot(), At: old.Generation})
	}
	if err := b.stageExpiry(b.expiryRows, k); err != nil {
		return err
	}
	if err := k.stageCells(out); err != nil {
		return err
	}
	return b.stageObject(out, k, old)
}

// stageObject adds the object row of a changed key. b.name is the row's key, and old describes the previous row's
// pieces.
func (b *Batch) stageObject(out *disk.Batch, k *Key, old row.Pieces) error {
	if k.Object.OrNone() == nil {
		k.Record = lookup.Absent(k.Key)
		return out.PutObject(k.position, b.name, k.Record)
	}
	if k.Record.Digest() == 0 {
		b.base.Present.Add(merkle.HashOf(k.Key))
	}
	if k.Object.Text() != nil {
		out.Replace(k.Key)
		return b.stageText(out, k, old)
	}
	if err := b.encode(k); err != nil {
		return err
	}
	if _, long := row.PiecesOf(k.Record.Row()); !long && k.Object.Outline == nil {
		return out.PutObject(k.position, b.name, k.Record)
	}
	out.Replace(k.Key)
	return b.stageRow(out, b.name, k.Key.Slot(), k.Record.Row(), 0, k.Object)
}

// publish updates Merkle trees, hints, the backlog and memory accounts after a commit.
func (b *Batch) publish(seq uint64) {
	b.Summaries.Publish(seq, b.changes)
	if len(b.hints.changed) > 0 {
		b.publishHints(seq)
	}
	b.Offers.Commit(seq)
	if len(b.deltas) > 0 {
		b.Backlog.Add(b.deltas)
	}
	b.account()
}

// Log queues deltas for the backlog, which receives them after the commit. Replicas must get only committed deltas: a
// store that crashed before the commit could make a different change under the same dot.
func (b *Batch) Log(deltas ...backlog.Entry) { b.deltas = append(b.deltas, deltas...) }

// fillCache puts the keys that the batch changed or read from disk into the hot cache.
func (b *Batch) fillCache() {
	for _, k := range b.order {
		switch gone := k.changed && k.Object.OrNone() == nil; {
		case gone && k.Emptied:
			b.cache.Empty(k.Record)
		case gone:
			b.cache.Drop(k.Key)
		case k.changed || k.loaded:
			b.cache.Put(k.Record)
		}
		if k.Rows != nil {
			k.Rows.cacheCells(b.Offers.Committed())
		}
		if k.changesRows() {
			c := k.changedRows()
			b.Runs.Follow(&c)
			b.Reading.Follow(&c, b.base.RunBytes.Load())
		}
	}
}

// TakeOffers caches the records and runs that readers have offered. It is called between two batches.
func (b *Batch) TakeOffers() {
	b.Offers.Take(b.cache, func(offered, cached cache.Record) bool {
		return lookup.IsShort(cached) && !lookup.IsShort(offered)
	})
	b.Reading.Take(b.Offers.Current, b.base.RunBytes.Load())
}

// notifyDropped wakes the background deletion of generations if the batch has dropped any.
func (b *Batch) notifyDropped() {
	if slices.ContainsFunc(b.order, func(k *Key) bool { return len(k.dropped) > 0 }) {
		b.base.Generations.Notify()
	}
}
