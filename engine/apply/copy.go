package apply

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// Copy joins an object that another store holds into this one, cell by cell, for it is too large to be in memory:
//
//  1. The cells come in the order of their names. They are joined with those that this store held when the copy began, and what
//     comes of it is written to rows of a new generation, beside the appliers (copyrows.go). Nobody sees these, for no object has that
//     generation.
//  2. When all have come, the applier gives the key that generation, in one step (adopt.go). Nothing may claim the context before:
//     it would say of each cell that is not there yet that it was removed.
//  3. What this store has changed of the key meanwhile is applied in that step, from the backlog. Where that does not reach back far
//     enough, or would take the applier too long, what has come is joined again with what the store holds by now, and 2 follows.
//
// Before its first row there is a note that the generation is to be dropped, and the step takes it away. So whatever ends a copy
// before that, a crash or the loss of the sender, leaves nothing.
//
// One goroutine at a time may use a Copy.
type Copy struct {
	all  *Appliers
	key  object.Key
	rows *copyRows
}

const (
	// copyRounds is how often step 2 is tried.
	copyRounds = 6
	// catchUpBytes is how many bytes of changes are applied in it the first time. Four times as many each time after that: each
	// is shorter than the one before, for nothing is waited for, but a key can be written to faster than it is copied.
	catchUpBytes = 256 << 10
)

// errOutrun says that a key is written to so much that a copy of it cannot catch up.
var errOutrun = errors.New("the key changes faster than it can be copied")

// Copy begins a copy of an object with a context. It must be closed, before the store is.
func (all *Appliers) Copy(key object.Key, context causal.Context) (*Copy, error) {
	if err := all.base.Observe(context.Newest()); err != nil {
		return nil, err
	}
	rows, err := all.newCopyRows(key, context)
	if err != nil {
		return nil, err
	}
	return &Copy{all: all, key: key, rows: rows}, nil
}

// Add takes the next cells, as Snapshot.Page has encoded them. They must stay as they are.
func (c *Copy) Add(page []byte) error { return object.DecodeCells(page, c.rows.add) }

// Finish makes the object part of what the store holds. All of its cells have been added.
func (c *Copy) Finish() error {
	for round := range copyRounds {
		if err := c.rows.end(); err != nil {
			return err
		}
		adopted, err := c.rows.adopt(catchUpBytes << (2 * round))
		if adopted || err != nil {
			return err
		}
		if err := c.again(); err != nil {
			return err
		}
	}
	return errOutrun
}

// again joins what has come with what the store holds now.
func (c *Copy) again() (err error) {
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

// Close ends the copy. What has come is dropped unless Finish was successful.
func (c *Copy) Close() { c.rows.close() }

// errVoid says that the store was emptied while an object was copied.
var errVoid = fmt.Errorf("the store was emptied: %w", disk.ErrClosed)
