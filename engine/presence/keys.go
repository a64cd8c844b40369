package presence

import (
	"sync"
	"sync/atomic"
)

// Keys knows which keys a store certainly has no row of, while keys are added and after many have gone.
//
// A filter is built from the rows of the store, beside other work: at the start, and again when so many have been added
// since that most of what it holds may be gone. Until the first is there every key may be.
//
//  1. Those who add rows are told, between two batches, of the filter that is being built, and add their new keys to
//     both.
//  2. The rows of the store are read, as they are after that, and added.
//  3. The new filter takes the place of the old one.
//
// The zero value has no filter. Keys are told by their hashes.
type Keys struct {
	filter   atomic.Pointer[Filter] // nil before the first is complete
	rows     atomic.Int64           // how many keys the filter had when it was complete
	building atomic.Pointer[Filter]
	turn     sync.Mutex // held while one is built: Add knows of one only

	mu     sync.Mutex // held while filter is replaced; guards clears
	clears int
}

// Has reports whether the store may have a row of the key.
func (k *Keys) Has(hash uint64) bool {
	f := k.filter.Load()
	return f == nil || f.Has(hash)
}

// Approach reads what Has is going to read for some keys, so that the waits for memory overlap.
func (k *Keys) Approach(hashes []uint64) {
	f := k.filter.Load()
	if f == nil {
		return
	}
	for _, t := range *f.tables.Load() {
		for _, hash := range hashes {
			t.block(hash)[0].Load()
		}
	}
}

// Add notes a key that gets its first row, before that is committed. The filter that is being built comes first: when
// there is none, it is the one in force already. What a filter seems to have is not added: it will say so for ever.
func (k *Keys) Add(hash uint64) {
	if f := k.building.Load(); f != nil && !f.Has(hash) {
		f.Add(hash)
	}
	if f := k.filter.Load(); f != nil && !f.Has(hash) {
		f.Add(hash)
	}
}

const (
	// rebuildFactor is how many times the keys that it began with a filter takes before it is outgrown, but at least
	// rebuildLeast of them.
	rebuildFactor = 3
	rebuildLeast  = 1 << 20
)

// Outgrown reports whether most of what the filter holds may be gone.
func (k *Keys) Outgrown() bool {
	f := k.filter.Load()
	return f == nil || f.Added() > max(rebuildLeast, rebuildFactor*k.rows.Load())
}

// Build builds a new filter. told returns when all who add rows know of it, and read adds the keys of all rows. When
// either does not succeed the old filter, or none, stays.
func (k *Keys) Build(told func() bool, read func(add func(hash uint64)) bool) bool {
	k.turn.Lock()
	defer k.turn.Unlock()
	k.mu.Lock()
	clears := k.clears
	k.mu.Unlock()
	fresh := withRoom(2 * k.Added())
	k.building.Store(fresh)
	defer k.building.Store(nil)
	if !told() || !read(fresh.Add) {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if clears == k.clears || k.filter.Load() == nil { // else the one in force has all that there is
		k.rows.Store(fresh.Added())
		k.filter.Store(fresh)
	}
	return true
}

// Clear forgets all keys: the rows are gone. Nobody may add any meanwhile.
func (k *Keys) Clear() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.clears++
	if k.filter.Load() != nil {
		k.rows.Store(0)
		k.filter.Store(New())
	}
}

// Added is how many hashes the filter in force has been given, 0 when there is none.
func (k *Keys) Added() int64 {
	if f := k.filter.Load(); f != nil {
		return f.Added()
	}
	return 0
}
