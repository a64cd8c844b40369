package txn

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// Watched is a set of keys whose changes trigger a callback. The zero value is empty. It is safe for concurrent use.
type Watched struct {
	count atomic.Int64 // of keys

	mu       sync.RWMutex // guards the two below
	keys     map[object.Key]struct{}
	callback func(keys []object.Key)
}

// SetCallback sets the function that receives changed keys. It must not block or retain the slice.
func (w *Watched) SetCallback(callback func(keys []object.Key)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.callback = callback
}

// Add starts watching a key.
func (w *Watched) Add(key object.Key) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keys == nil {
		w.keys = map[object.Key]struct{}{}
	}
	w.keys[key] = struct{}{}
	w.count.Store(int64(len(w.keys)))
}

// Remove stops watching a key.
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

// Notify passes changed keys to the callback.
func (w *Watched) Notify(keys []object.Key) {
	w.mu.RLock()
	callback := w.callback
	w.mu.RUnlock()
	if callback != nil && len(keys) > 0 {
		callback(keys)
	}
}

// NotifyAll reports every watched key as changed, after the store was cleared.
func (w *Watched) NotifyAll() {
	w.mu.RLock()
	keys := slices.Collect(maps.Keys(w.keys))
	w.mu.RUnlock()
	w.Notify(keys)
}
