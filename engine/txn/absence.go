package txn

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// A standalone store keeps no trace of a key that was deleted, evicted, flushed or has expired. So that WATCH notices
// one that came and went, the store counts both events. Keys share the counters by hash, so there are false positives.
// Other stores count too, since one may be standalone at both WATCH and EXEC, and not in between.

// Absence is the version of an absent key.
type Absence struct{ Created, Removed uint32 }

const absenceBuckets = 1 << 13

type absences struct {
	buckets [absenceBuckets]absenceCounters
	clears  atomic.Uint32
}

type absenceCounters struct{ created, removed atomic.Uint32 }

func (a *absences) of(key *storage.Key) *absenceCounters { return &a.buckets[key.Hash%absenceBuckets] }

// counter returns what to increment after a write has committed, or nil.
func (a *absences) counter(e *entry, now int64) *atomic.Uint32 {
	switch bucket := a.of(&e.Key); {
	case e.size == 0:
		return &bucket.removed
	case e.origin != reindexed && e.absent(now):
		return &bucket.created
	}
	return nil
}

// absent reports whether the key was missing, deleted or expired before the function ran.
func (e *entry) absent(now int64) bool {
	return storage.FlagsOf(e.Value)&storage.Live == 0 || e.Object.Expired(now)
}

// NoteClear counts the removal of all keys.
func (b *Base) NoteClear() { b.absences.clears.Add(1) }

// Absence returns the version of a key that is absent from a standalone store. Otherwise it reports false.
func (access *Access) Absence(key object.Key) (Absence, bool) {
	e, all := access.entry(key), &access.base.absences
	if access.IsFallback() || !access.base.Standalone() || !e.absent(access.opts.Now) {
		return Absence{}, false
	}
	access.RequireShards() // the counts are not validated with the keys
	bucket := all.of(&e.Key)
	version := Absence{bucket.created.Load(), bucket.removed.Load() + all.clears.Load()}
	if access.opts.ReadOnly && !access.unchanged(e) { // the count may include a creation that followed the read
		version.Created--
	}
	return version, true
}

// AbsentSince reports whether a key has certainly been absent ever since it had a version.
func (access *Access) AbsentSince(key object.Key, then Absence) bool {
	now, absent := access.Absence(key)
	return absent && access.unchanged(access.entry(key)) &&
		(now.Created == then.Created || (now.Removed == then.Removed && access.Raw(key) == nil))
}
