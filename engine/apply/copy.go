package apply

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// Copy merges another store's object into this store cell by cell, for objects too large to hold in memory:
//
//  1. Cells arrive in name order. They are merged with the cells that this store held when the copy began, and written
//     outside the shard to rows of a new generation (copyrows.go). No object references that generation, so the rows
//     are invisible.
//  2. When all have arrived, the shard atomically gives the key that generation (adopt.go). The key must not take the
//     context earlier, since that would imply that the missing cells were deleted.
//  3. The same commit applies, from the backlog, the local changes made in the meantime. If the backlog does not reach
//     back far enough, or applying it would take too long, the rows are merged with the current local object and phase
//     2 is retried.
//
// A drop marker for the generation is written before its first row, and removed in phase 2. A copy that a crash or the
// loss of the sender interrupts therefore leaves nothing behind.
//
// A Copy is not safe for concurrent use.
type Copy struct {
	all  *Shards
	key  object.Key
	rows *copyRows
}

const (
	// copyRounds is how often phase 2 is tried.
	copyRounds = 6
	// catchUpBytes limits the deltas applied in the first round, and each retry allows four times as much. Retries are
	// faster than the first round, since they do not wait for the sender, but a key can still be written faster than it
	// is copied.
	catchUpBytes = 256 << 10
)

// errOutrun means that a key is written so often that its copy cannot catch up.
var errOutrun = errors.New("the key changes faster than it can be copied")

// Copy starts a streamed copy of an object with the given context. The Copy must be closed before the store is.
func (all *Shards) Copy(key object.Key, context causal.Context) (*Copy, error) {
	if err := all.base.Observe(context.Newest()); err != nil {
		return nil, err
	}
	rows, err := all.newCopyRows(key, context)
	if err != nil {
		return nil, err
	}
	return &Copy{all: all, key: key, rows: rows}, nil
}

// Add takes the next cells, as encoded by Snapshot.Page. The caller must not modify page afterwards.
func (c *Copy) Add(page []byte) error { return object.DecodeCells(page, c.rows.add) }

// Finish makes the object part of the store. All its cells must have been added.
func (c *Copy) Finish() error {
	for round := range copyRounds {
		if err := c.rows.end(); err != nil {
			return err
		}
		adopted, err := c.rows.adopt(catchUpBytes << (2 * round))
		if adopted || err != nil {
			return err
		}
		if err := c.remerge(); err != nil {
			return err
		}
	}
	return errOutrun
}

// remerge merges the received rows with the current local object, into a new generation.
func (c *Copy) remerge() (err error) {
	before := c.rows
	defer before.close()
	if c.rows, err = c.all.newCopyRows(c.key, before.context); err != nil {
		c.rows = before
		return err
	}
	for cell := range before.object(func(e error) { err = errors.Join(err, e) }).From("") {
		kept := cell.Clone()
		if err := c.rows.add(&kept); err != nil {
			return err
		}
	}
	return err
}

// Close ends the copy. The received rows are dropped unless Finish succeeded.
func (c *Copy) Close() { c.rows.close() }

// errCleared means that the store was cleared during a copy.
var errCleared = fmt.Errorf("the store was cleared: %w", disk.ErrClosed)
