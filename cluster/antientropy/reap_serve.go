package antientropy

import (
	"fmt"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// serveAgree responds with this node's state of each tombstone, after syncing that state to disk.
func (r *Repairer) serveAgree(payload []byte) ([]byte, error) {
	version, items, err := decodeAgreeRequest(payload)
	if err != nil {
		return nil, err
	}
	table := r.o.Ring()
	if table.Version() != version || table.Changing() {
		return nil, ErrNotShared
	}
	o := &vote{oldest: min(r.o.Settings().Oldest, maxOldest)}
	for i := range r.preloaded(items) {
		slot := i.key.Slot()
		changed := r.o.Store.Changed(slot)
		own, err := r.o.Store.Peek(i.key)
		s := state{state: agreeDiffers}
		switch {
		case err != nil:
			return nil, err
		case r.o.Hints(i.key):
			s.state = agreeHints
		case i.isTombstone(own):
			s.state = agreeHolds
		case own == nil && !slices.Contains(table.Primaries(slot), r.o.Self):
			s = state{agreeNothing, changed}
		}
		o.states = append(o.states, s)
	}
	mark := r.o.Store.SyncMark()
	if !r.o.Store.Synced(mark) && r.o.Without&RuleSynced == 0 {
		if err := r.o.Store.Sync(); err != nil {
			return nil, fmt.Errorf("sync: %w", err)
		}
	}
	return o.append(nil), nil
}

// preloaded yields items whose records have just been read from disk together.
func (r *Repairer) preloaded(items []item) iter.Seq[item] {
	return func(yield func(item) bool) {
		var keys []object.Key
		for some := range slices.Chunk(items, engine.PreloadKeys) {
			keys = keys[:0]
			for _, i := range some {
				keys = append(keys, i.key)
			}
			r.o.Store.Preload(keys)
			for _, i := range some {
				if !yield(i) {
					return
				}
			}
		}
	}
}

// serveForget erases tombstones on which all nodes have agreed.
func (r *Repairer) serveForget(payload []byte) ([]byte, error) {
	items, err := decodeItems(payload, tombstonesAtOnce)
	if err == nil {
		_, err = r.forget(items)
	}
	return nil, err
}

// Run erases the tombstone if it is unchanged.
func (f *forgetTxn) Run(access *engine.Access) {
	if f.isTombstone(access.Raw(f.key)) {
		access.Reap(f.key)
	}
}

// forget erases the tombstones that this store still has, and returns their number.
func (r *Repairer) forget(items []item) (forgot int, err error) {
	return forgetAll(r.o.Store, items, func(i item) engine.Func { return &forgetTxn{i} })
}

// forgetAll runs for each item a txn function that may erase its key, and returns the number of erased keys.
func forgetAll(store *engine.Store, items []item, fn func(item) engine.Func) (forgot int, err error) {
	tasks := make([]*engine.Task, len(items))
	for i := range items {
		tasks[i] = &engine.Task{Slot: items[i].key.Slot(), Func: fn(items[i])}
	}
	done := make(chan struct{})
	if !store.Do(tasks, func() { close(done) }) {
		<-done
	}
	for _, t := range tasks {
		if t.Err != nil {
			return forgot, t.Err
		}
		forgot += len(t.Changes)
	}
	if forgot > 0 {
		mutant.Reach(mutant.AfterForget, uint64(store.Node()))
	}
	return forgot, nil
}
