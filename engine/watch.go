package engine

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// Observed describes a changed key to the observer.
type Observed = txn.Observed

// SetWatcher registers a callback for changes of watched keys, whatever their origin. It is called on the shard's
// goroutine, after the commit and before the submitter is notified. It must not block or retain the slice.
func (s *Store) SetWatcher(callback func(keys []object.Key)) { s.base.Watched.SetCallback(callback) }

// Watch reports changes of a key, and of its hint, to the watcher from the next commit on.
func (s *Store) Watch(key object.Key) { s.base.Watched.Add(key) }

// Unwatch undoes Watch.
func (s *Store) Unwatch(key object.Key) { s.base.Watched.Remove(key) }

// SetObserver is like SetWatcher, but for all keys, and only while Observe has enabled it. all means that the store was
// cleared.
func (s *Store) SetObserver(callback func(changed []Observed, all bool)) {
	s.base.Observer.SetCallback(callback)
}

// Observe enables or disables the observer from the next commit on.
func (s *Store) Observe(on bool) { s.base.Observer.SetEnabled(on) }
