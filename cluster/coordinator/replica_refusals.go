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

// refusals are the keys of which this store has refused changes for want of room. Fallbacks keep these, and count
// towards W. So the store is no part of a quorum that reads such a key until it has what it refused.
type refusals struct {
	some atomic.Bool // there are some

	mu      sync.Mutex // guards the rest
	keys    map[object.Key]causal.Context
	latest  time.Time // when something was refused
	watched bool      // somebody looks from time to time
}

// maxRefusals bounds the keys that are remembered. Beyond it any one is forgotten for the next, as a node forgets all
// when it is started again: hints and repair bring what it lacks in any case.
const maxRefusals = 100_000

const (
	// refusalsLooked is how often the node looks whether its store has by now what it refused.
	refusalsLooked = 10 * time.Second
	// refusalsKept is after which time without another refusal hints and repair have brought everything. What a key has
	// lost since, as with a tombstone that is reaped, would count as lacking for ever.
	refusalsKept = 10 * time.Minute
)

// note remembers that the store has refused a version of a key. It reports whether somebody has to look from now on.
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

// forget forgets what was refused of a key, unless there is more by now.
func (r *refusals) forget(key object.Key, refused causal.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keys[key].Equal(refused) {
		delete(r.keys, key)
		r.some.Store(len(r.keys) > 0)
	}
}

// of is what was refused of a key.
func (r *refusals) of(key object.Key) (refused causal.Context, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	refused, known = r.keys[key]
	return refused, known
}

// all returns the keys, for somebody to look at. It forgets them when they are old, and then nobody has to look any
// more.
func (r *refusals) all() []object.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.latest) > refusalsKept {
		clear(r.keys)
		r.some.Store(false)
	}
	r.watched = len(r.keys) > 0
	return slices.Collect(maps.Keys(r.keys))
}

// refused notes a version of a key that the store has not taken, if that was for want of room and a fallback will keep
// it.
func (rep *replica) refused(err error, key object.Key, version causal.Context) {
	if !errors.Is(err, engine.ErrNoRoom) || len(rep.Ring().Fallbacks(key.Slot())) == 0 {
		return
	}
	if watch := rep.refusals.note(key, version); watch {
		rep.lookAtRefusals()
	}
}

// lookAtRefusals forgets, from time to time, what the store has by now.
func (rep *replica) lookAtRefusals() {
	time.AfterFunc(refusalsLooked, func() {
		rep.running.do(func() {
			keys := rep.refusals.all()
			for _, key := range keys {
				rep.lacks(key)
			}
			if len(keys) > 0 {
				rep.lookAtRefusals()
			}
		})
	})
}

// lacksSome reports whether the store lacks something that it refused of one of some keys.
func (rep *replica) lacksSome(keys func(yield func(object.Key) bool)) bool {
	if rep.refusals.some.Load() {
		for key := range keys {
			if rep.lacks(key) {
				return true
			}
		}
	}
	return false
}

// lacks reports whether the store still lacks something that it refused of a key.
func (rep *replica) lacks(key object.Key) bool {
	refused, known := rep.refusals.of(key)
	if !known {
		return false
	}
	own, err := rep.Store.Peek(key)
	if err != nil || own == nil || !own.Context.CoversAll(refused) {
		return true
	}
	rep.refusals.forget(key, refused)
	return false
}
