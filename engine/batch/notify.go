package batch

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/quota"
	"github.com/kindredkv/kindred/engine/watch"
)

// Accounting and change notification after a commit.

// account updates counters and collects notifications for a committed batch.
func (b *Batch) account() {
	b.countChanges()
	if b.base.Watched.Any() {
		b.woken = b.base.Watched.AppendWatched(b.woken, b.changedKeys)
	}
	if b.base.Observer.On() {
		b.noteObserved()
	}
	if b.base.Disk.InMemory() {
		b.accountMemory()
	} else if b.base.Disk.Short() {
		b.noteRemoved()
	}
}

// changedKeys yields the keys whose object or hint the batch has changed.
func (b *Batch) changedKeys(yield func(object.Key) bool) {
	for _, k := range b.order {
		if k.changed && !yield(k.Key) {
			return
		}
	}
	for _, h := range b.hints.changed {
		if !yield(h.state.Key) {
			return
		}
	}
}

// noteObserved collects the batch's changes for the observer, since Notify runs after Reset. Reaping a tombstone is not
// a change.
func (b *Batch) noteObserved() {
	for _, k := range b.order {
		if _, watched := k.changedForClients(); watched {
			b.observed = append(b.observed, watch.Change{Key: k.Key, Digest: k.digest, By: k.origin})
		}
	}
	for _, h := range b.hints.changed {
		if h.after != nil {
			b.observed = append(b.observed, watch.Change{Key: h.state.Key})
		}
	}
}

// changedForClients reports whether the batch has changed the key's readable content, and whether it has changed the
// revision that WATCH and client caches use.
func (k *Key) changedForClients() (content, watched bool) {
	if !k.changed || (nothing(k.Before) && nothing(k.Object)) {
		return false, false
	}
	return object.CompareRevisions(k.Before, k.Object)
}

// CountAs makes the last Put of the key count as n changes instead of one.
func (k *Key) CountAs(n int) { k.writes += n - 1 }

// countChanges adds the batch's writes to Base.Changes.
func (b *Batch) countChanges() {
	n := 0
	for _, k := range b.order {
		if content, _ := k.changedForClients(); content {
			n += k.writes
		}
	}
	b.base.Changes.Add(uint64(n))
}

func nothing(o *object.Object) bool { return o.OrNone() == nil || o.Tombstone() }

// accountMemory adds the batch's growth to the memory account.
func (b *Batch) accountMemory() {
	var grown int64
	for _, k := range b.order {
		if k.changed {
			grown += quota.Footprint(k.Key, k.Object) - quota.Footprint(k.Key, k.Before)
		}
	}
	b.base.Memory.Grow(grown)
}

// noteRemoved counts what the batch has removed while the disk is nearly full.
func (b *Batch) noteRemoved() {
	var gone int64
	for _, k := range b.order {
		if k.changed {
			gone += max(0, quota.Content(k.Before)-quota.Content(k.Object))
		}
	}
	b.base.Disk.NoteRemoved(gone)
}

// Notify calls the watcher and the observer. It must follow Reset, because they may submit tasks.
func (b *Batch) Notify() {
	if len(b.woken) > 0 {
		b.base.Watched.Tell(b.woken)
		clear(b.woken)
		b.woken = b.woken[:0]
	}
	if len(b.observed) > 0 {
		b.base.Observer.Tell(b.observed)
		clear(b.observed)
		b.observed = b.observed[:0]
	}
}
