package coordinator

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// refusals tracks the keys of which this store has refused changes for lack of space. Fallbacks keep those changes and
// count towards W, so this store must stay out of the key's read quorums until it has them.
type refusals struct {
	some atomic.Bool // keys is not empty

	mu      sync.Mutex // guards the fields below
	keys    map[object.Key]causal.Context
	latest  time.Time // when the disk was last known to be full
	watched bool      // pollRefusals is running
}

// maxRefusals bounds the set. Beyond it an arbitrary key is evicted, just as a restart forgets all keys: hints and
// repair deliver the changes in any case.
const maxRefusals = 100_000

const (
	// refusalsPoll is how often the node checks whether the refused changes have arrived.
	refusalsPoll = 10 * time.Second
	// refusalsTTL is how long hints and repair get once the disk has space. Without it, a key whose refused change was
	// lost would count as incomplete forever.
	refusalsTTL = time.Minute
)

// note records a refused version of a key. It reports whether the caller must start polling.
func (r *refusals) note(key object.Key, refused causal.Context) (watch bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys == nil {
		r.keys = map[object.Key]causal.Context{}
	}
	r.latest = time.Now()
	before, known := r.keys[key]
	if !known && len(r.keys) >= maxRefusals {
		for other := range r.keys {
			delete(r.keys, other)
			break
		}
	}
	r.keys[key] = slices.Clone(before.Merge(refused))
	r.some.Store(true)
	watch, r.watched = !r.watched, true
	return watch
}

// forget removes a key, unless more of it has been refused since.
func (r *refusals) forget(key object.Key, refused causal.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys[key].Equal(refused) {
		delete(r.keys, key)
		r.some.Store(len(r.keys) > 0)
	}
}

// of returns the refused context of a key.
func (r *refusals) of(key object.Key) (refused causal.Context, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	refused, known = r.keys[key]
	return refused, known
}

// all returns the keys to poll. It clears the set after refusalsTTL; an empty result ends the polling.
func (r *refusals) all(full bool) []object.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	if full {
		r.latest = time.Now()
	} else if time.Since(r.latest) > refusalsTTL {
		clear(r.keys)
		r.some.Store(false)
	}
	r.watched = len(r.keys) > 0
	return slices.Collect(maps.Keys(r.keys))
}

// refused records a rejected version of a key, if the reason was lack of space and a fallback will keep it.
func (rep *replica) refused(err error, key object.Key, version causal.Context) {
	if !errors.Is(err, engine.ErrDiskFull) || len(rep.Ring().Fallbacks(key.Slot())) == 0 {
		return
	}
	if watch := rep.refusals.note(key, version); watch {
		rep.pollRefusals()
	}
}

// pollRefusals periodically removes the keys whose refused changes have arrived.
func (rep *replica) pollRefusals() {
	time.AfterFunc(refusalsPoll, func() {
		rep.running.do(func() {
			keys := rep.refusals.all(rep.Store.DiskNearlyFull())
			for _, key := range keys {
				rep.missesRefused(key)
			}
			if len(keys) > 0 {
				rep.pollRefusals()
			}
		})
	})
}

// BeforeReap takes the last chance to see that a key's refused changes have arrived.
func (c *Coordinator) BeforeReap(key object.Key) { c.replica.missesRefused(key) }

// missesRefused reports whether the store still misses a change of the key that it refused.
func (rep *replica) missesRefused(key object.Key) bool {
	refused, known := rep.refusals.of(key)
	if !known {
		return false
	}
	if !rep.Store.Covers(key, refused) {
		return true
	}
	rep.refusals.forget(key, refused)
	return false
}

// bothMissRefused is missesRefused, unless the digest of a coordinator's copy shows that it has the refused changes.
func (rep *replica) bothMissRefused(key object.Key, theirs causal.Digest) bool {
	if !rep.missesRefused(key) {
		return false
	}
	known, _ := rep.refusals.of(key)
	own, err := rep.Store.Peek(key)
	if own != nil {
		known = own.Context.Merge(known)
	}
	return err != nil || known.Digest() != theirs
}
