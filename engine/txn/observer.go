package txn

import (
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Observed is a key that has changed in the store.
type Observed struct {
	Key object.Key
	// Digest is the digest of the key's state, equal on stores that have the same writes. It is 0 for a change in
	// place.
	Digest causal.Digest
	// By is the Origin of the task that changed it.
	By uint64
}

// Observer reports every changed key to a callback, while it is enabled. It is safe for concurrent use.
type Observer struct {
	on       atomic.Bool
	mu       sync.RWMutex // guards callback
	callback func(changed []Observed, all bool)
}

// SetCallback is like Watched.SetCallback. all means that the store was cleared.
func (o *Observer) SetCallback(callback func(changed []Observed, all bool)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.callback = callback
}

// SetEnabled turns observation on or off.
func (o *Observer) SetEnabled(on bool) { o.on.Store(on) }

// On reports whether the observer is enabled.
func (o *Observer) On() bool { return o.on.Load() }

// Notify passes changed keys to the callback.
func (o *Observer) Notify(changed []Observed) {
	if len(changed) > 0 {
		o.call(changed, false)
	}
}

// NotifyAll reports that the store was cleared.
func (o *Observer) NotifyAll() { o.call(nil, true) }

func (o *Observer) call(changed []Observed, all bool) {
	o.mu.RLock()
	callback := o.callback
	o.mu.RUnlock()
	if callback != nil {
		callback(changed, all)
	}
}
