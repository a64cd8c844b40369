package batch

import (
	"github.com/kindredkv/kindred/engine/ranks"
	"github.com/kindredkv/kindred/engine/runs"
)

// Cached runs and rank indexes are in memory, and follow a batch's changes to cell rows.

// changesRows reports whether the batch may have changed the key's cell rows.
func (k *Key) changesRows() bool { return k.Rows != nil || len(k.dropped) > 0 || k.adopted != 0 }

// changedRows returns those changes.
func (k *Key) changedRows() runs.Change {
	c := runs.Change{Dropped: k.dropped, Adopted: k.adopted}
	if k.Rows != nil {
		c.Of, c.Rows, c.Fresh = k.Rows.At, &k.Rows.Changes, k.Rows.fresh
		c.Cut = len(k.Rows.ranges) > 0
		if k.Before != nil {
			c.Before = k.Before.Outline
		}
	}
	return c
}

// hideRuns hides from readers the runs that the batch is about to change.
func (b *Batch) hideRuns() {
	if b.Reading.None() {
		return
	}
	for _, k := range b.order {
		if k.changesRows() {
			c := k.changedRows()
			b.Reading.Hide(&c)
		}
	}
}

// withRanks calls commit and updates the rank indexes with it.
func (b *Batch) withRanks(commit func() error) error {
	for _, k := range b.order {
		if len(k.dropped) > 0 || (k.Rows != nil && !k.Rows.ranks.None()) {
			return b.Ranks.Commit(commit, b.rankChanges)
		}
	}
	return commit()
}

func (b *Batch) rankChanges(yield func(ranks.Change) bool) {
	for _, k := range b.order {
		c := ranks.Change{Dropped: k.dropped}
		if k.Rows != nil {
			c.Of, c.Rows, c.Cut, c.Counts = k.Rows.At, &k.Rows.Changes, len(k.Rows.ranges) > 0, &k.Rows.ranks
		}
		if !yield(c) {
			return
		}
	}
}
