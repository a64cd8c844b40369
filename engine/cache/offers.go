package cache

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// Offers are records that readers have found in the store and not in the cache. Only the writer of a key inserts: a
// reader offers what it has read, with the last batch that had been committed before. The writer does not take what may
// have been written since.
//
// Commits are numbered, and each number is larger than the one before.
type Offers struct {
	committed atomic.Uint64 // the last batch that readers can see

	mu      sync.Mutex // guards waiting
	waiting []offer
	some    atomic.Bool // there are any

	written [classes]uint64 // the last batch that wrote a key of each class; the writer's
}

type offer struct {
	key    object.Key
	record Record
	seen   uint64
}

const (
	mostOffers = 256  // that wait; more are dropped
	classes    = 1024 // keys share a class by their hash
)

func classOf(key object.Key) int { return int(HashOf(key) % classes) }

// Committed is the last batch that readers can see. They ask before they read.
func (o *Offers) Committed() uint64 { return o.committed.Load() }

// Add offers a record that was read when a batch had been committed. It reports whether so many wait that the writer
// should see to them.
func (o *Offers) Add(key object.Key, r Record, seen uint64) (many bool) {
	key.Name = strings.Clone(key.Name)
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) < mostOffers {
		o.waiting = append(o.waiting, offer{key, r, seen})
		o.some.Store(true)
	}
	return len(o.waiting) >= mostOffers/4
}

// Some reports whether any wait.
func (o *Offers) Some() bool { return o.some.Load() }

// Take has the writer insert what was offered. better says whether a record is worth more than what the cache has.
func (o *Offers) Take(w *Writer, better func(offered, cached Record) bool) {
	if !o.Some() {
		return
	}
	o.mu.Lock()
	waiting := o.waiting
	o.waiting = nil
	o.some.Store(false)
	o.mu.Unlock()
	for _, f := range waiting {
		if !o.Current(f.key, f.seen) {
			continue
		}
		if cached := w.cache.Get(f.key); cached == nil || better(f.record, cached) {
			w.Put(f.record)
		}
	}
}

// Write says that a batch is about to write a key. The writer calls it, as all that follows.
func (o *Offers) Write(key object.Key, seq uint64) { o.written[classOf(key)] = seq }

// Current reports whether a key has certainly not been written since a batch.
func (o *Offers) Current(key object.Key, seen uint64) bool { return o.written[classOf(key)] <= seen }

// Commit says that readers see a batch.
func (o *Offers) Commit(seq uint64) { o.committed.Store(seq) }

// Clear says that a batch has removed all keys.
func (o *Offers) Clear(seq uint64) {
	for i := range o.written {
		o.written[i] = seq
	}
	o.Commit(seq)
}
