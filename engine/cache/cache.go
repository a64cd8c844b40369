// Package cache is the hot cache: the rows of keys over ristretto, bounded by their cost in bytes.
//
// A row is kept as it is encoded, in one piece of memory without pointers. With a million decoded objects the garbage
// collector followed four pointers a key in every cycle, a third of the processor time of a cluster under load;
// decoding the commonest object takes less than waiting for its parts from memory.
//
// Ristretto decides which keys are worth their room, once room is scarce (bound.go). Look-ups do not go through it: an
// index of our own has the records, and ristretto hears of some look-ups only. It buffers insertions, may drop or
// reject them, and of two buffered insertions of one key it keeps either. So nothing here depends on what it does with
// one. A key has one place in the index, which counts the insertions that ristretto has not let go of. The record goes
// with the last of them.
//
// Look-ups may run on any goroutine. Everything else belongs to a Writer, of which there is one for each applier: the
// keys of two writers must be disjoint, and a writer is used by one goroutine at a time.
package cache

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/ristretto/v2"
	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/object"
)

// Cache maps keys to records.
type Cache struct {
	index  index
	policy *ristretto.Cache[uint64, Hash] // from hash to hash: see letGo
	bound  atomic.Int64

	crowded  atomic.Bool
	_        [64]byte     // readers look at what is above, and writers change what follows
	unlisted atomic.Int64 // the cost of the records that ristretto does not know
	listing  sync.Mutex   // held while a goroutine tells it of them
}

// Averages that size ristretto's frequency counters: ten for each entry that fits, but no more than take some 25 MB.
// They are touched at random by every look-up, and a sketch far larger than the processor's cache costs more than it
// saves.
const (
	typicalEntry     = 320
	countersPerEntry = 10
	maxCounters      = 8 << 20
)

// New returns a cache that holds at most about bytes of objects.
func New(bytes int64) (*Cache, error) {
	bytes = max(bytes, 1<<20)
	c := &Cache{}
	c.index.reset()
	policy, err := ristretto.NewCache(&ristretto.Config[uint64, Hash]{
		NumCounters:            min(max(1024, bytes/typicalEntry*countersPerEntry), maxCounters),
		MaxCost:                bytes,
		BufferItems:            64,
		IgnoreInternalCost:     true,
		KeyToHash:              func(hash uint64) (uint64, uint64) { return hash, 0 },
		TtlTickerDurationInSec: 3600,
		OnExit:                 c.letGo,
	})
	if err != nil {
		return nil, fmt.Errorf("hot cache: %w", err)
	}
	c.policy = policy
	c.bound.Store(bytes)
	return c, nil
}

// Hash is what a key is known by, never 0. Of two keys with one hash the cache has the last that came, and comparing
// the key on look-up makes the other a miss.
type Hash uint64

// HashOf is the hash of a key.
func HashOf(k object.Key) Hash {
	return Hash(max(1, xxh3.HashString(k.Name)^uint64(k.DB)*0x9e3779b97f4a7c15))
}

// Get returns the record of a key, nil when it is not cached.
func (c *Cache) Get(key object.Key) Record { return c.find(HashOf(key)).of(key) }

// find is the record under a hash, which may be that of another key.
func (c *Cache) find(h Hash) Ref {
	if c.crowded.Load() && rand.Uint32()%toldShare == 0 {
		c.policy.Get(uint64(h))
	}
	return c.index.find(h)
}

// toldShare is how many look-ups ristretto hears one of. Its books cost more than the look-up, and what counts is which
// keys are used more than others.
const toldShare = 8

// Wait returns when ristretto has processed all insertions made before the call.
func (c *Cache) Wait() {
	c.awaitListed()
	c.policy.Wait()
}

// Clear empties the cache. No writer may be at work.
func (c *Cache) Clear() {
	c.crowded.Store(false)
	c.listing.Lock()
	defer c.listing.Unlock()
	c.policy.Clear()
	c.index.reset()
	c.unlisted.Store(0)
	c.leaveRoom()
}

// Close stops the cache's goroutines. No method may be called afterwards.
func (c *Cache) Close() {
	c.crowded.Store(false)
	c.awaitListed()
	c.policy.Close()
}
