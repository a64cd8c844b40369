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
	// Digest is that of what the store knows of the key: the same at all stores that know the same. It is 0 for a hint.
	Digest causal.Digest
	// By is the Origin of the task that changed it.
	By uint64
}

// Observer is told of all keys that change, while somebody wants to know. All methods may be called from any goroutine.
type Observer struct {
	on   atomic.Bool
	mu   sync.RWMutex // guards tell
	tell func(changed []Observed, all bool)
}

// Call has tell called with what has changed, as Watched.Call does. all means that the store was emptied.
func (o *Observer) Call(tell func(changed []Observed, all bool)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.tell = tell
}

// Switch says whether the observer is to be told.
func (o *Observer) Switch(on bool) { o.on.Store(on) }

// On reports whether it is.
func (o *Observer) On() bool { return o.on.Load() }

// Tell tells of keys that have changed.
func (o *Observer) Tell(changed []Observed) {
	if len(changed) > 0 {
		o.call(changed, false)
	}
}

// TellAll tells that the store was emptied.
func (o *Observer) TellAll() { o.call(nil, true) }

func (o *Observer) call(changed []Observed, all bool) {
	o.mu.RLock()
	tell := o.tell
	o.mu.RUnlock()
	if tell != nil {
		tell(changed, all)
	}
}
