package engine

import (
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/watch"
)

// Types of hints and change notification.
type (
	// Owner is the id of a node that a hint is for, and Debt records since when that node has missed writes.
	Owner = row.Owner
	Debt  = row.Debt
	// HintStats are the statistics of all hints, and OwnerStats of the hints for one node.
	HintStats  = hint.Stats
	OwnerStats = hint.OwnerStats
	// HintCursor is where a scan of hints resumes, and HintRow is one result of such a scan.
	HintCursor = hint.Cursor
	HintRow    = hint.Shown
	// Observed describes a changed key to the observer.
	Observed = watch.Change
)

// SetHintBound sets the maximum bytes of hints. Existing hints are kept.
func (s *Store) SetHintBound(bytes int64) { s.hints.Bound(bytes) }

// HintsOf returns the number of hints in a slot.
func (s *Store) HintsOf(slot object.Slot) int { return s.hints.In(slot) }

// HintsFor returns the number of hints for a node.
func (s *Store) HintsFor(owner row.Owner) int64 { return s.hints.For(owner) }

// HintStats returns the current statistics of hints.
func (s *Store) HintStats() HintStats { return s.hints.Stats() }

// Hint returns the object in a key's hint, or nil if there is no hint.
func (s *Store) Hint(key object.Key) (*object.Object, error) { return s.hints.Object(key) }

// ScanHints visits the hints for an owner, starting at from, until visit returns false. It returns the cursor after the
// last hint visited, or nil at the end.
func (s *Store) ScanHints(owner row.Owner, from HintCursor, visit func(*HintRow) bool) (next HintCursor, err error) {
	return s.hints.Scan(owner, from, visit)
}

// ScanHintObjects is like Scan, but visits the objects in hints.
func (s *Store) ScanHintObjects(
	slots *object.SlotSet, from Cursor, visit func(Cursor, object.Key, *object.Object) bool,
) error {
	return s.hints.Walk(slots, from, visit)
}

// CountHints returns the number of live keys of a database among the hints in slots. It reads all those hints.
func (s *Store) CountHints(slots *object.SlotSet, db uint8) (n int64, err error) {
	return s.hints.Count(slots, db)
}

// SetWatcher registers a callback for changes of watched keys, whatever their origin. It is called on the shard's
// goroutine, after the commit and before the submitter is notified. It must not block or retain the slice.
func (s *Store) SetWatcher(callback func(keys []object.Key)) { s.watched.Call(callback) }

// Watch reports changes of a key, and of its hint, to the watcher from the next commit on.
func (s *Store) Watch(key object.Key) { s.watched.Add(key) }

// Unwatch undoes Watch.
func (s *Store) Unwatch(key object.Key) { s.watched.Remove(key) }

// SetObserver is like SetWatcher, but for all keys, and only while Observe has enabled it. all means that the store was
// cleared.
func (s *Store) SetObserver(callback func(changed []Observed, all bool)) { s.observer.Call(callback) }

// Observe enables or disables the observer from the next commit on.
func (s *Store) Observe(on bool) { s.observer.Switch(on) }

// SetMemoryBound sets the maximum bytes of an in-memory store; 0 means no limit. The store itself neither refuses
// writes nor evicts: callers do, based on FreeMemory. A store on disk has no limit.
func (s *Store) SetMemoryBound(bytes int64) {
	if s.disk.InMemory() {
		s.memory.Bound(bytes)
	}
}

// FreeMemory returns the bytes left below the memory limit, negative above it. It costs one atomic load.
func (s *Store) FreeMemory() int64 { return s.memory.Left() }

// UsedMemory returns the estimated bytes that an in-memory store holds.
func (s *Store) UsedMemory() int64 { return s.memory.Held() }

// MemoryPressure returns a channel that is signalled when the store exceeds its memory limit.
func (s *Store) MemoryPressure() <-chan struct{} { return s.memory.Pressed() }
