// Package watch tells of keys that have changed in a store: of those that somebody watches, or of all while somebody
// observes.
//
// Appliers ask once a batch whether anybody wants to know. So it costs nothing while nobody does.
package watch

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// Keys are the keys whose changes somebody wants to be told of. The zero value has none. All methods may be called from
// any goroutine.
type Keys struct {
	count atomic.Int64 // of keys

	mu   sync.RWMutex // guards the two below
	keys map[object.Key]struct{}
	tell func(keys []object.Key)
}

// Call has tell called with watched keys that have changed. It must not wait; the slice is valid until it returns.
func (w *Keys) Call(tell func(keys []object.Key)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tell = tell
}

// Add has a key watched.
func (w *Keys) Add(key object.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keys == nil {
		w.keys = map[object.Key]struct{}{}
	}
	w.keys[key] = struct{}{}
	w.count.Store(int64(len(w.keys)))
}

// Remove ends Add.
func (w *Keys) Remove(key object.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.keys, key)
	w.count.Store(int64(len(w.keys)))
}

// Any reports whether any key is watched.
func (w *Keys) Any() bool { return w.count.Load() > 0 }

// AppendWatched appends those of some keys that are watched.
func (w *Keys) AppendWatched(to []object.Key, changed iter.Seq[object.Key]) []object.Key {
	w.mu.RLock()
	defer w.mu.RUnlock()
	for key := range changed {
		if _, ok := w.keys[key]; ok {
			to = append(to, key)
		}
	}
	return to
}

// Tell tells of watched keys that have changed.
func (w *Keys) Tell(keys []object.Key) {
	w.mu.RLock()
	tell := w.tell
	w.mu.RUnlock()
	if tell != nil && len(keys) > 0 {
		tell(keys)
	}
}

// TellAll tells of all watched keys: the store was emptied.
func (w *Keys) TellAll() {
	w.mu.RLock()
	keys := slices.Collect(maps.Keys(w.keys))
	w.mu.RUnlock()
	w.Tell(keys)
}
