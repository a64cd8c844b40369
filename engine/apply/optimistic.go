package apply

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/txn"
)

// A slow transaction (see txn.Access.RunOptimistically) runs without its shards, so that others wait only for its
// commit:
//
//  1. The txn function runs outside the shards, on committed data. The record of each key that it reads is kept.
//  2. The transaction acquires the shards. If each key still has that record, the outcome is committed.
//  3. Otherwise the function runs again, in the shards. So does one that edits a key with cell rows or pieces, which
//     only a shard can change.

// errOptimistic stops a txn function that is to restart optimistically.
var errOptimistic = errors.New("the transaction restarts optimistically")

// Package txn finds these methods by a type assertion.
var _, _ txn.Optimistic = (*txnSource)(nil), (*optimistic)(nil)

// RunOptimistically stops the function, unless the transaction has already run optimistically, has no keys, or has a
// fallback task.
func (st *txnSource) RunOptimistically() error {
	if st.ranOptimistic || len(st.Tasks) == 0 ||
		slices.ContainsFunc(st.Tasks, func(t *Task) bool { return t.FallbackFor != nil }) {
		return nil
	}
	return errOptimistic
}

// RequireShards lets the function continue.
func (st *txnSource) RequireShards() error { return nil }

// optimistic is an optimistic run of a transaction, and its txn.Source.
type optimistic struct {
	all    *Shards
	tx     *Txn
	runner txn.Runner
	record *changelog.Record
	read   []readKey
	index  map[object.Key]int // into read
}

// runOptimistically runs a transaction that was stopped with errOptimistic, and notifies its submitter.
func (all *Shards) runOptimistically(tx *Txn) {
	o := &optimistic{all: all, tx: tx, index: map[object.Key]int{}}
	tx.ranOptimistic = true
	switch err := o.runFunc(); err {
	case nil:
		tx.optimistic = o
	case errNeedsShard, lookup.ErrAgain:
	default:
		tx.setErr(err)
		tx.done()
		return
	}
	g := all.newGroup(tx)
	g.acquireAndRun(g.shards)
}

func (o *optimistic) runFunc() (err error) {
	base := o.all.base
	o.runner.Begin(base, o, txn.Options{Now: base.Now().UnixMilli(), MultiCommand: true, ScanLimit: txn.NoScanLimit})
	o.record, err = o.runner.DoLogged(o.tx.Func, &o.all.changeLog)
	out := o.runner.Outcome()
	switch {
	case o.runner.Refused() != nil:
		return o.runner.Refused()
	case err != nil: // rows that changed under the function may cause a panic
		return errNeedsShard
	case len(out.Merged)+len(out.Hints) > 0:
		return errNeedsShard
	}
	for i := range out.Edits {
		out.Edits[i].Result(base, nil)
	}
	return nil
}

// validate reports whether the keys are unchanged since the function read them, and gives them to the batches. The
// shards must have been acquired.
func (o *optimistic) validate() bool {
	for i := range o.read {
		r := &o.read[i]
		if o.tx.Part(r.key) < 0 {
			continue
		}
		b := o.all.shard(r.key.Slot()).batch
		if !b.Unchanged(r.key, r.record) {
			return false
		}
		if r.inOneRow() {
			b.SetLoaded(r.key, r.record, r.object)
		}
	}
	return true
}

// inOneRow reports whether the record is all that is stored of the key.
func (r *readKey) inOneRow() bool {
	_, long := row.PiecesOf(r.record.Row())
	return !long && !inRows(r.object)
}

// Load returns a key as the function first read it.
func (o *optimistic) Load(key object.Key) (*object.Object, error) {
	if i, ok := o.index[key]; ok {
		return o.read[i].object, nil
	}
	keys := o.all.base.Keys
	r, err := keys.Load(key)
	if err != nil {
		return nil, err
	}
	found, err := keys.Decode(r)
	if err != nil {
		return nil, err
	}
	o.index[key] = len(o.read)
	o.read = append(o.read, readKey{key, r, keys.Attach(key, found, r, o.runner.Reader())})
	return found, nil
}

// Whole implements txn.Source.
func (o *optimistic) Whole(key object.Key) (*object.Object, error) {
	if found, err := o.Load(key); err != nil || !inRows(found) {
		return found, err
	}
	return o.all.base.Keys.Whole(key, o.all.base.MaxTaken)
}

// Hint fails: hints need the shard.
func (o *optimistic) Hint(object.Key) (*row.Hint, error) { return nil, errNeedsShard }

// Batch returns nil. A function calls it when it starts to edit a key, so it also stops one that needs the shard.
func (o *optimistic) Batch(key object.Key) *batch.Batch {
	if i, ok := o.index[key]; ok && !o.read[i].inOneRow() {
		o.runner.Fail(errNeedsShard)
	}
	return nil
}

// RunOptimistically lets the function continue.
func (o *optimistic) RunOptimistically() error { return nil }

// RequireShards stops the function.
func (o *optimistic) RequireShards() error { return errNeedsShard }
