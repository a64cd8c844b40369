package txn

import (
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
)

// removals are the keys that the current function has removed from a standalone store without a tombstone.
type removals struct {
	id   uint64 // identifies the function if it has removed any, else 0
	keys []removedKey
}

type removedKey struct {
	in  *batch.Batch
	key *batch.Key
}

func (r *removals) reset() {
	if r.id != 0 {
		clear(r.keys)
		r.id, r.keys = 0, r.keys[:0]
	}
	if cap(r.keys) > maxKeptRemovals {
		r.keys = nil
	}
}

// maxKeptRemovals is the largest capacity that is kept for the next function.
const maxKeptRemovals = 1 << 10

// removeChunk is how many keys are prefetched together: see Keyed.
const removeChunk = 128

// Remove deletes keys and returns how many were visible to clients. A standalone store leaves no tombstones, since no
// replica can bring the keys back.
func (access *Access) Remove(keys []object.Key) (seen int64) {
	forgets := access.mayForget()
	for part := range slices.Chunk(keys, removeChunk) {
		if forgets {
			access.prefetch(part)
		}
		for _, key := range part {
			if access.remove(key, forgets) {
				seen++
			}
		}
	}
	return seen
}

// remove deletes a key and reports whether it was visible to clients.
func (access *Access) remove(key object.Key, forgets bool) bool {
	o := access.Raw(key)
	seen := access.Visible(o) != nil
	// A hash whose fields have all expired is deleted too, or a replayed command would build on it.
	if !seen && (o == nil || (o.Tombstone() && !o.Expired(access.out.Now))) {
		return false
	}
	if b := access.source.Batch(key); b != nil && forgets {
		k := b.Of(key)
		k.Removal = access.removal()
		access.removed.keys = append(access.removed.keys, removedKey{b, k})
	} else {
		kind.Clear(access.Edit(key))
	}
	return seen
}

// mayForget reports whether the function may delete without tombstones. It may not after other changes, which could be
// to the same keys and must then be deleted by an edit.
func (access *Access) mayForget() bool {
	return access.opts.MayForget && len(access.out.Edits)+len(access.out.Merged) == 0 && access.base.Standalone()
}

// prefetch looks up keys that are about to be removed.
func (access *Access) prefetch(keys []object.Key) {
	var buf [4]*batch.Batch
	batches := buf[:0]
	for _, key := range keys {
		if b := access.source.Batch(key); b != nil {
			b.Prefetch(key)
			if !slices.Contains(batches, b) {
				batches = append(batches, b)
			}
		}
	}
	for _, b := range batches {
		b.LookUp()
	}
}

// removal returns the function's removal id, assigning one on first use.
func (access *Access) removal() uint64 {
	if access.removed.id == 0 {
		access.removed.id = access.base.removals.Add(1)
	}
	return access.removed.id
}

// isRemoved reports whether the function has removed a key without a tombstone.
func (access *Access) isRemoved(key object.Key) bool {
	if access.removed.id == 0 {
		return false
	}
	b := access.source.Batch(key)
	if b == nil {
		return false
	}
	k := b.Of(key)
	return k != nil && k.Removal == access.removed.id
}

// ForgetRemoved adds the function's removals to the batches. Its edits of the same keys must be added afterwards.
// origin identifies the writer.
func (r *Runner) ForgetRemoved(origin uint64) {
	for _, k := range r.access.removed.keys {
		if !k.key.Object.Expired(r.access.out.Now) {
			r.access.base.removed.of(k.key.Key).Add(1)
		}
		k.in.Put(k.key.Key, &object.Object{}, nil, origin).Emptied = true
	}
}

// absences counts removals without a tombstone. Keys share counters by hash, so there are false positives.
type absences [1 << 13]atomic.Uint32

func (a *absences) of(key object.Key) *atomic.Uint32 {
	return &a[uint64(merkle.PositionOf(key))%uint64(len(a))]
}

// Absence returns a counter that changes when an absent key is written and then removed without a tombstone. It is 0 if
// other replicas may exist, since tombstones are kept then.
func (access *Access) Absence(key object.Key) uint32 {
	if access.opts.Fallback || !access.base.Standalone() {
		return 0
	}
	access.RequireShards() // the count is not validated with the keys
	return access.base.removed.of(key).Load()
}
