package txn

import (
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
)

// removals are the keys that a body has had a sole store forget, until the body is over.
type removals struct {
	id   uint64 // of the body, where it has removed any; else 0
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
	if cap(r.keys) > keptRemovals {
		r.keys = nil
	}
}

// keptRemovals is for how many keys memory is kept for the next body.
const keptRemovals = 1 << 10

// removedAtOnce is how many keys are looked up together: see Keyed.
const removedAtOnce = 128

// Remove removes keys, and returns how many of them a client saw. A sole store forgets them: no replica may bring them back.
func (access *Access) Remove(keys []object.Key) (seen int64) {
	forgets := access.mayForget()
	for part := range slices.Chunk(keys, removedAtOnce) {
		if forgets {
			access.expect(part)
		}
		for _, key := range part {
			if access.remove(key, forgets) {
				seen++
			}
		}
	}
	return seen
}

// remove removes a key, and reports whether a client saw it.
func (access *Access) remove(key object.Key, forgets bool) bool {
	o := access.Raw(key)
	seen := access.Shown(o) != nil
	// A hash whose fields have all expired goes too: a replayed command would build on it.
	if !seen && (o == nil || o.Tombstone() && !o.Expired(access.out.Now)) {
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

// mayForget reports whether the body may have keys forgotten. What it has changed before may be of the same keys, and is removed as changes are.
func (access *Access) mayForget() bool {
	return access.terms.Forgets && len(access.out.Edits)+len(access.out.Merged) == 0 && access.base.Sole()
}

// expect looks up keys that are about to be removed.
func (access *Access) expect(keys []object.Key) {
	var room [4]*batch.Batch
	batches := room[:0]
	for _, key := range keys {
		if b := access.source.Batch(key); b != nil {
			if b.Expect(key); !slices.Contains(batches, b) {
				batches = append(batches, b)
			}
		}
	}
	for _, b := range batches {
		b.LookUp()
	}
}

// removal is the number of the body among those that have had keys forgotten.
func (access *Access) removal() uint64 {
	if access.removed.id == 0 {
		access.removed.id = access.base.removals.Add(1)
	}
	return access.removed.id
}

// isRemoved reports whether the body has had a key forgotten.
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

// ForgetRemoved makes the removals of the body part of the batches. What it has changed of the same keys comes after. by is whose doing it is.
func (r *Run) ForgetRemoved(by uint64) {
	for _, k := range r.access.removed.keys {
		if !k.key.Object.Expired(r.access.out.Now) {
			r.access.base.removed.of(k.key.Key).Add(1)
		}
		k.in.Put(k.key.Key, &object.Object{}, nil, by).Emptied = true
	}
}

// absences count the keys that were removed without a tombstone. Keys share a count by their position: a key that seems to have been removed may not have been.
type absences [1 << 13]atomic.Uint32

func (a *absences) of(key object.Key) *atomic.Uint32 {
	return &a[uint64(merkle.PositionOf(key))%uint64(len(a))]
}

// Absence is another number when a key that was not there has been written and removed since, and the store has forgotten it. It is 0 where others may hold
// replicas: they keep tombstones.
func (access *Access) Absence(key object.Key) uint32 {
	if access.terms.StandsIn || !access.base.Sole() {
		return 0
	}
	access.Stay() // the count is not validated with the keys
	return access.base.removed.of(key).Load()
}
