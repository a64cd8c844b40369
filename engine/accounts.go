package engine

import (
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/engine/watch"
)

// What a store keeps account of beside its keys: hints, those who want to be told of changes, and memory. The packages explain it.
type (
	// Owner is the id of a node that a hint is owed to, and Debt what the node is owed.
	Owner = row.Owner
	Debt  = row.Debt
	// HintStats are figures of a store's hints, and OwnerStats of those for one node.
	HintStats  = hint.Stats
	OwnerStats = hint.OwnerStats
	// HintPlace is where a scan of hints goes on, and HintRow what it shows.
	HintPlace = hint.Cursor
	HintRow   = hint.Shown
	// Observed is a key that has changed in the store.
	Observed = watch.Change
)

// SetHintBound changes the bytes that hints may take. What is there stays.
func (s *Store) SetHintBound(bytes int64) { s.hints.Bound(bytes) }

// HintsOf is how many hints of a slot the store keeps.
func (s *Store) HintsOf(slot object.Slot) int { return s.hints.In(slot) }

// HintsFor is how many hints the store keeps for a node.
func (s *Store) HintsFor(owner row.Owner) int64 { return s.hints.For(owner) }

// HintStats are the figures of now.
func (s *Store) HintStats() HintStats { return s.hints.Stats() }

// Hint returns the object that the store keeps of a key for others, nil when it keeps none.
func (s *Store) Hint(key object.Key) (*object.Object, error) { return s.hints.Object(key) }

// ScanHints visits the hints that are owed to an owner, from a place on, until visit returns false. It returns the place
// behind the last that was visited; nil when there are no more.
func (s *Store) ScanHints(owner row.Owner, from HintPlace, visit func(*HintRow) bool) (next HintPlace, err error) {
	return s.hints.Scan(owner, from, visit)
}

// WalkHints visits the objects that are kept for others of the slots in the set, as Scan does those of the store itself.
func (s *Store) WalkHints(slots *object.SlotSet, from Place, visit func(Place, object.Key, *object.Object) bool) error {
	return s.hints.Walk(slots, from, visit)
}

// CountHints is the number of keys of a database that are kept for others, in the slots of the set. What was removed does not count. It
// reads them all.
func (s *Store) CountHints(slots *object.SlotSet, db uint8) (n int64, err error) {
	return s.hints.Count(slots, db)
}

// SetWatcher has tell called with watched keys that have changed, by whatever way the change came: on the applier's
// goroutine, when it is committed and before its sender is told. It must not wait; the slice is valid until it returns.
func (s *Store) SetWatcher(tell func(keys []object.Key)) { s.watched.Call(tell) }

// Watch has changes of a key told, of its hint too, from the next commit on.
func (s *Store) Watch(key object.Key) { s.watched.Add(key) }

// Unwatch ends Watch.
func (s *Store) Unwatch(key object.Key) { s.watched.Remove(key) }

// SetObserver has tell called with all keys that change, as SetWatcher does with those that are watched, while Observe says so. all means that
// the store was emptied.
func (s *Store) SetObserver(tell func(changed []Observed, all bool)) { s.observer.Call(tell) }

// Observe says whether the observer is told of what changes from the next commit on.
func (s *Store) Observe(on bool) { s.observer.Switch(on) }

// SetMemoryBound changes the bytes that a store in memory may hold, 0 for no bound. Nothing is refused or removed by the store itself: that is for
// readers of Room. A store on disk has no bound.
func (s *Store) SetMemoryBound(bytes int64) {
	if s.disk.InMemory() {
		s.room.Bound(bytes)
	}
}

// Room is the bytes that the store may still take, negative when it holds too much. It costs an atomic load.
func (s *Store) Room() int64 { return s.room.Left() }

// Held is the bytes that a store in memory holds by its own account.
func (s *Store) Held() int64 { return s.room.Held() }

// Pressed is told when the store holds too much.
func (s *Store) Pressed() <-chan struct{} { return s.room.Pressed() }
