package txn

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
)

// A standalone store keeps no trace of a key that was deleted, evicted, flushed or has expired. So that WATCH notices
// one that came and went, the store counts both events for the absent keys that were watched most recently. A key that
// drops out of those gets other counts, and so appears changed. Other stores count too, since one may be standalone at
// both WATCH and EXEC, and not in between.

// Absence is the version of an absent key.
type Absence struct{ Created, Removed uint32 }

// The counts are a set-associative cache. The hashes of a set fill one line of the CPU's cache.
const absenceSets, absenceWays = 1 << 10, 8

type absences struct {
	hashes [absenceSets][absenceWays]atomic.Uint64
	counts [absenceSets][absenceWays]absenceCounts
	clears atomic.Uint32

	mu    sync.Mutex // guards the fields below, and changes of hashes
	used  [absenceSets][absenceWays]uint64
	clock uint64 // the latest of used
}

type absenceCounts struct{ created, removed atomic.Uint32 }

// keyEvent is the creation or removal of the key with a hash.
type keyEvent struct {
	hash    uint64
	removed bool
}

// eventOf returns what a write has to count, if anything.
func eventOf(e *entry, now int64) (event keyEvent, ok bool) {
	return keyEvent{e.Key.Hash, e.size == 0}, e.size == 0 || (e.origin != reindexed && e.absent(now))
}

// count must follow the commit: a WATCH that it does not find then sees the write.
func (a *absences) count(event keyEvent) {
	switch set, way := a.find(event.hash); {
	case way < 0:
	case event.removed:
		a.counts[set][way].removed.Add(1)
	default:
		a.counts[set][way].created.Add(1)
	}
}

// find returns where a key is counted. way is negative if it is not.
func (a *absences) find(hash uint64) (set, way int) {
	set = int(hash % absenceSets)
	for way := range absenceWays {
		if a.hashes[set][way].Load() == hash {
			return set, way
		}
	}
	return set, -1
}

// watch returns the counts of a key, which takes the least recently used place if it has none.
func (a *absences) watch(hash uint64) Absence {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.clock++
	set, way := a.find(hash)
	if way < 0 {
		way = slices.Index(a.used[set][:], slices.Min(a.used[set][:]))
		start := uint32(a.clock * 0x9e3779b97f4a7c15 >> 32) // far from the counts that the key had before
		a.counts[set][way].created.Store(start)
		a.counts[set][way].removed.Store(start)
		a.hashes[set][way].Store(hash)
	}
	a.used[set][way] = a.clock
	return Absence{a.counts[set][way].created.Load(), a.counts[set][way].removed.Load() + a.clears.Load()}
}

// absent reports whether the key was missing, deleted or expired before the function ran.
func (e *entry) absent(now int64) bool {
	return storage.FlagsOf(e.Value)&storage.Live == 0 || e.Object.Expired(now)
}

// NoteClear counts the removal of all keys.
func (b *Base) NoteClear() { b.absences.clears.Add(1) }

// Absence returns the version of a key that is absent from a standalone store. Otherwise it reports false.
func (access *Access) Absence(key object.Key) (Absence, bool) {
	e := access.entry(key)
	if access.IsFallback() || !access.base.Standalone() || !e.absent(access.opts.Now) {
		return Absence{}, false
	}
	access.RequireShards() // the counts are not validated with the keys
	version := access.base.absences.watch(e.Key.Hash)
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
