package txn

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// Watched are the keys whose changes somebody wants to be told of. The zero value has none. All methods may be called
// from any goroutine.
type Watched struct {
	count atomic.Int64 // of keys

	mu   sync.RWMutex // guards the two below
	keys map[object.Key]struct{}
	tell func(keys []object.Key)
}

// Call has tell called with watched keys that have changed. It must not wait; the slice is valid until it returns.
func (w *Watched) Call(tell func(keys []object.Key)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tell = tell
}

// Add has a key watched.
func (w *Watched) Add(key object.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keys == nil {
		w.keys = map[object.Key]struct{}{}
	}
	w.keys[key] = struct{}{}
	w.count.Store(int64(len(w.keys)))
}

// Remove ends Add.
func (w *Watched) Remove(key object.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.keys, key)
	w.count.Store(int64(len(w.keys)))
}

// Has reports whether a key is watched. While none is, it costs one atomic load.
func (w *Watched) Has(key object.Key) bool {
	if w.count.Load() == 0 {
		return false
	}
	w.mu.RLock()
	defer w.mu.RUnlock()
	_, ok := w.keys[key]
	return ok
}

// Tell tells of watched keys that have changed.
func (w *Watched) Tell(keys []object.Key) {
	w.mu.RLock()
	tell := w.tell
	w.mu.RUnlock()
	if tell != nil && len(keys) > 0 {
		tell(keys)
	}
}

// TellAll tells of all watched keys: the store was emptied.
func (w *Watched) TellAll() {
	w.mu.RLock()
	keys := slices.Collect(maps.Keys(w.keys))
	w.mu.RUnlock()
	w.Tell(keys)
}
