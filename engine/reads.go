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

// What others read without a body: single keys (package lookup), and the objects of many slots (package scan).

// Get returns what the store knows of a key, tombstones and expired objects included; nil when it knows nothing. Cells in rows
// are read when they are looked at, and may be newer than the object: see Whole.
func (s *Store) Get(key object.Key) (*object.Object, error) { return s.keys.Get(key) }

// Peek is Get for callers that look at the context or the size: long payloads may be missing, see object.Object.Cut, and cells in rows are not to be read.
func (s *Store) Peek(key object.Key) (*object.Object, error) {
	r, err := s.keys.LoadShort(key)
	if err != nil {
		return nil, err
	}
	return s.keys.Decode(r)
}

// Digest is that of the context of what the store knows of a key, 0 when it knows nothing.
func (s *Store) Digest(key object.Key) (causal.Digest, error) { return s.keys.Digest(key) }

// ErrTooLarge says that an object is too large to be sent in one piece.
var ErrTooLarge = lookup.ErrTooLarge

// Whole is what the store knows of a key with all its cells, as of one moment; nil when it knows nothing. It fails with
// ErrTooLarge for more than Options.MaxWhole.
func (s *Store) Whole(key object.Key) (*object.Object, error) {
	return s.keys.Whole(key, s.options.MaxWhole)
}

// InPages reports whether an object is too large for Whole, and for a message.
func (s *Store) InPages(o *object.Object) bool {
	return o.Outline != nil && o.Outline.Bytes > s.options.MaxWhole
}

// WholeEncoding is the encoding of Whole.
func (s *Store) WholeEncoding(key object.Key) ([]byte, error) {
	return s.WholeEncodingWithin(key, s.options.MaxWhole)
}

// WholeEncodingWithin is WholeEncoding with another bound on the cells in rows.
func (s *Store) WholeEncodingWithin(key object.Key, most int64) ([]byte, error) {
	o, err := s.keys.Whole(key, most)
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

// Place is where a scan goes on.
type Place = merkle.Place

// Scan visits the objects of the slots in the set, tombstones and expired ones included, in the order of slot and
// position from a place on, until visit returns false. It sees each object as it was at some time during the scan.
// The object is valid only during the visit, and has no long payloads where its row would be too long with them: see object.Object.Cut.
func (s *Store) Scan(slots *object.SlotSet, from Place, visit func(Place, object.Key, *object.Object) bool) error {
	return scan.Objects(s.disk, s.begunOf(slots), from, visit)
}

// Sample visits the next few objects from each of several places on, as Scan does. At the end of the slots it goes on at
// their beginning.
func (s *Store) Sample(slots *object.SlotSet, places []Place, few int, visit func(object.Key, *object.Object)) error {
	return scan.Sample(s.disk, s.begunOf(slots), places, few, visit)
}

// Moment visits all that the store holds now, tombstones and expired objects included, however long the visits take. An object is complete,
// and valid only during its visit. An error of visit ends it, and is returned. It must be over before the store is closed.
func (s *Store) Moment(visit func(object.Key, *object.Object) error) error {
	now, err := scan.Hold(s.disk)
	if err != nil {
		return err
	}
	return errors.Join(now.All(s.begun(), visit), now.Close())
}

// Still is all that a store held at one moment.
type Still = scan.Still

// Still holds on to what the store holds now. It must be closed, before the store is.
func (s *Store) Still() (*Still, error) {
	before := map[object.Slot]uint64{}
	for slot := range s.begun().All() {
		before[slot] = s.Changed(slot)
	}
	st, err := scan.Hold(s.disk)
	if err != nil {
		return nil, err
	}
	for slot := range s.begun().All() {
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
