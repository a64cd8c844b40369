package engine

import (
	"errors"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/scan"
	"github.com/kindredkv/kindred/engine/txn"
)

// Reads without a txn function: of single keys (package lookup) and of whole slots (package scan).

// Get returns a key's object, which may be a tombstone or expired, or nil if there is none. Cells in rows are read
// lazily and may be newer than the object: see Whole.
func (s *Store) Get(key object.Key) (*object.Object, error) { return s.keys.Get(key) }

// Peek is Get for callers that need only the context or the size. Long payloads may be missing (see object.Object.Cut),
// and cells in rows must not be read.
func (s *Store) Peek(key object.Key) (*object.Object, error) {
	r, err := s.keys.LoadShort(key)
	if err != nil {
		return nil, err
	}
	return s.keys.Decode(r)
}

// Digest returns the digest of a key's context, or 0 if the store has no object for it.
func (s *Store) Digest(key object.Key) (causal.Digest, error) { return s.keys.Digest(key) }

// ErrTooLarge means that an object is too large to be loaded or sent whole.
var ErrTooLarge = lookup.ErrTooLarge

// Whole returns a snapshot of a key's object with all its cells, or nil if there is none. It fails with ErrTooLarge
// above Options.MaxWhole.
func (s *Store) Whole(key object.Key) (*object.Object, error) {
	return s.keys.Whole(key, s.options.MaxWhole)
}

// InPages reports whether an object is too large for Whole and for one message.
func (s *Store) InPages(o *object.Object) bool {
	return o.Outline != nil && o.Outline.Bytes > s.options.MaxWhole
}

// WholeEncoding returns the encoded result of Whole.
func (s *Store) WholeEncoding(key object.Key) ([]byte, error) {
	return s.WholeEncodingWithin(key, s.options.MaxWhole)
}

// WholeEncodingWithin is WholeEncoding with a different limit on the bytes of cells in rows.
func (s *Store) WholeEncodingWithin(key object.Key, limit int64) ([]byte, error) {
	o, err := s.keys.Whole(key, limit)
	if err != nil {
		return nil, err
	}
	if o == nil {
		return txn.NoObject, nil
	}
	return object.Append(nil, o), nil
}

// SlotSet is a set of slots.
type SlotSet = object.SlotSet

// Cursor is where a scan resumes.
type Cursor = merkle.Cursor

// Scan visits the objects in slots, including tombstones and expired ones, in order of slot and position, starting at
// from, until visit returns false. It sees each object as of some time during the scan. An object is valid only during
// its visit, and lacks its long payloads if its row is stored in pieces: see object.Object.Cut.
func (s *Store) Scan(slots *object.SlotSet, from Cursor, visit func(Cursor, object.Key, *object.Object) bool) error {
	return scan.Objects(s.disk, s.usedSlotsIn(slots), from, visit)
}

// Sample is like Scan, but visits a few objects from each of several cursors. It wraps around after the last slot.
func (s *Store) Sample(slots *object.SlotSet, cursors []Cursor, few int, visit func(object.Key, *object.Object)) error {
	return scan.Sample(s.disk, s.usedSlotsIn(slots), cursors, few, visit)
}

// ScanSnapshot visits a snapshot of the whole store, including tombstones and expired objects. Each object is complete,
// and valid only during its visit. The scan stops at the first error from visit and returns it. It must finish before
// the store is closed.
func (s *Store) ScanSnapshot(visit func(object.Key, *object.Object) error) error {
	now, err := scan.Hold(s.disk)
	if err != nil {
		return err
	}
	return errors.Join(now.All(s.usedSlots(), visit), now.Close())
}

// FullSnapshot is a consistent view of the whole store.
type FullSnapshot = scan.FullSnapshot

// FullSnapshot opens a snapshot of the whole store. It must be closed before the store is.
func (s *Store) FullSnapshot() (*FullSnapshot, error) {
	before := map[object.Slot]uint64{}
	for slot := range s.usedSlots().All() {
		before[slot] = s.Changed(slot)
	}
	st, err := scan.Hold(s.disk)
	if err != nil {
		return nil, err
	}
	for slot := range s.usedSlots().All() {
		tree := s.Tree(slot)
		same := before[slot] == s.Changed(slot)
		if same && tree == (merkle.Tree{}) {
			continue
		}
		st.Slots.Add(slot)
		if same {
			st.Trees[slot] = tree
		}
	}
	for slot := range object.Slot(object.Slots) {
		if s.HintsOf(slot) > 0 {
			st.Hinted.Add(slot)
		}
	}
	return st, nil
}
