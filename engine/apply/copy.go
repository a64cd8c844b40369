package apply

import (
	"cmp"
	"errors"
	"fmt"
	"iter"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

// Copy merges another store's object into this store cell by cell, for objects too large to hold in memory:
//
//  1. Cells arrive in name order. They are merged with a snapshot of the local object, into a new tree.
//  2. When all have arrived, the shard applies to that tree, from the backlog, the local changes made in the meantime,
//     and gives it to the key. The key must not take the context earlier, since that would imply that the missing cells
//     were deleted.
//  3. If the backlog does not reach back far enough, or applying it would take too long, the tree is merged with the
//     current local object, and phase 2 is retried.
//
// A copy that a crash or the loss of the sender interrupts leaves nothing behind: see record.Builder. A Copy is not
// safe for concurrent use.
type Copy struct {
	all     *Shards
	key     object.Key
	context causal.Context // of the incoming object
	tree    *record.Builder
	last    object.CellName // the last cell received

	// The snapshot of the local object, and its next cell, which is nil after the last.
	own  *record.Stored
	held causal.Context
	next func() (*object.Cell, bool)
	stop func()
	cell *object.Cell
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

// errDropped means that the store has forgotten or rolled back something that a copy was merged with, and would revive.
var errDropped = errors.New("the key was removed or rolled back while it was copied")

// Copy starts a streamed copy of an object with the given context. The Copy must be closed before the store is.
func (all *Shards) Copy(key object.Key, context causal.Context) (*Copy, error) {
	if err := all.base.Observe(context.Newest()); err != nil {
		return nil, err
	}
	c := &Copy{all: all, key: key, context: context, tree: record.NewRefusableBuilder(all.base.DB, key.Slot())}
	var err error
	if c.own, err = record.Load(all.base.DB, storage.Objects, key); err != nil {
		c.tree.Close()
		return nil, err
	}
	own := cmp.Or(c.own.Object, &object.Object{})
	if own.Text() != nil {
		own = record.Detach(own)
	}
	c.held = own.Context
	c.next, c.stop = iter.Pull(own.From(""))
	c.cell, _ = c.next()
	return c, nil
}

// Add takes the next cells, as encoded by Snapshot.Page. The caller must not modify page afterwards.
func (c *Copy) Add(page []byte) error { return object.DecodeCells(page, c.add) }

// add merges an incoming cell, after the local cells that sort before it.
func (c *Copy) add(cell *object.Cell) error {
	if cell.Name <= c.last || cell.Name >= object.CellsEnd || !covers(c.context, cell.Versions) {
		return fmt.Errorf("copy: %w", object.ErrCorrupt)
	}
	c.last = cell.Name
	for c.cell != nil && c.cell.Name < cell.Name {
		if err := c.join(c.cell.Name, nil); err != nil {
			return err
		}
	}
	return c.join(cell.Name, cell.Versions)
}

// covers reports whether the versions are sorted and all covered by the context.
func covers(context causal.Context, versions []causal.Version) bool {
	for i := range versions {
		if !context.Covers(versions[i].Dot) || (i > 0 && versions[i-1].Dot.Compare(versions[i].Dot) >= 0) {
			return false
		}
	}
	return true
}

// join writes the merge of a cell's incoming and local versions.
func (c *Copy) join(name object.CellName, theirs []causal.Version) error {
	var own []causal.Version
	if c.cell != nil && c.cell.Name == name {
		own = c.cell.Versions
	}
	err := c.tree.Put(&object.Cell{Name: name, Versions: causal.Join(own, c.held, theirs, c.context)})
	if own != nil {
		c.cell, _ = c.next()
	}
	return err
}

// Finish makes the object part of the store. All its cells must have been added.
func (c *Copy) Finish() error {
	for round := range copyRounds {
		for c.cell != nil {
			if err := c.join(c.cell.Name, nil); err != nil {
				return err
			}
		}
		o, err := c.tree.Object(c.context.Merge(c.held))
		if err != nil {
			return err
		}
		a := &adoption{Copy: c, object: o, limit: catchUpBytes << (2 * round)}
		task := &Task{Slot: c.key.Slot(), Func: a}
		c.all.Run(task)
		if a.done || task.Err != nil {
			return task.Err
		}
		if err := c.restart(a.object); err != nil {
			return err
		}
	}
	return errOutrun
}

// restart replaces c with a copy of its result so far.
func (c *Copy) restart(o *object.Object) error {
	next, err := c.all.Copy(c.key, o.Context)
	if err != nil {
		return err
	}
	for cell := range o.From("") {
		if err = next.add(cell); err != nil {
			break
		}
	}
	if !next.held.CoversAll(c.held) {
		err = errDropped
	}
	err = cmp.Or(err, c.tree.Err())
	c.Close()
	*c = *next
	return err
}

// Close ends the copy. The received cells are dropped unless Finish succeeded.
func (c *Copy) Close() {
	c.stop()
	c.own.Release()
	c.tree.Close()
}

// adoption is the txn function of phase 2.
type adoption struct {
	*Copy
	object *object.Object
	limit  int // on the bytes of deltas
	done   bool
}

// Run replaces the key's object with the copy, unless that cannot catch up.
func (a *adoption) Run(access *txn.Access) {
	own := cmp.Or(access.Raw(a.key), &object.Object{})
	a.done = own.Context.CoversAll(a.object.Context)
	err := a.tree.Err()
	if !own.Context.CoversAll(a.held) {
		err = errDropped
	}
	if err == nil && !a.done && !a.object.Context.CoversAll(own.Context) {
		err = a.catchUp(own.Context)
	}
	if err != nil {
		access.Refuse(err)
	} else if !a.done && a.object.Context.CoversAll(own.Context) {
		a.object.Birth = own.Birth // no local write is forgotten, so the actor epoch stays valid
		access.Adopt(a.key, a.object, a.tree)
		a.done = true
	}
}

// catchUp applies the deltas that lead to a context, as far as they are known and within the limit.
func (a *adoption) catchUp(until causal.Context) error {
	deltas, ok := a.all.base.Backlog.Since(a.key, a.object.Context, until, a.limit)
	for i := 0; ok && i < len(deltas); i++ {
		d, err := object.DecodeDelta(deltas[i])
		if err != nil {
			return err
		}
		a.object, ok = object.Apply(a.object, d)
		if a.object.Outline != nil {
			a.tree.Update(a.object)
			if a.object, err = a.tree.Object(a.object.Context); err != nil {
				return err
			}
		}
	}
	return nil
}
