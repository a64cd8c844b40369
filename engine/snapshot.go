package engine

import (
	"cmp"
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

// Snapshot is one key at one point in time. It is not safe for concurrent use.
type Snapshot struct {
	// Object is nil if the store had none. It can be read until Close.
	Object *object.Object

	db     *storage.DB
	stored *record.Stored
}

// Snapshot opens a snapshot of a key. It must be closed before the store is.
func (s *Store) Snapshot(key object.Key) (*Snapshot, error) {
	stored, err := record.Load(s.db, storage.Objects, key)
	if err != nil {
		return nil, err
	}
	return &Snapshot{stored.Object, s.db, stored}, nil
}

// Page appends the encoding of about limit bytes of cells from a name on, and at least one. If there are more, next is
// the name to continue from.
func (s *Snapshot) Page(
	b []byte, from object.CellName, limit int,
) (page []byte, next object.CellName, more bool, err error) {
	full := len(b) + limit
	for c := range s.Object.From(from) {
		if len(b) >= full {
			return b, c.Name, true, s.Failed()
		}
		b = object.AppendCell(b, c)
	}
	return b, "", false, s.Failed()
}

// Failed returns an error if cells may have been unreadable.
func (s *Snapshot) Failed() error {
	if s.db.Failed() {
		return ErrFailed
	}
	return nil
}

// Close ends the snapshot, and returns the result of Failed.
func (s *Snapshot) Close() error {
	s.stored.Release()
	return s.Failed()
}

// FullSnapshot is the whole store at one point in time. It is safe for concurrent use.
type FullSnapshot struct {
	// Slots are those with objects, and Hinted those with hints.
	Slots, Hinted object.SlotSet
	// Trees and HintTrees are the Merkle trees of these slots.
	Trees, HintTrees map[object.Slot]object.MerkleTree

	db   *storage.DB
	data *storage.Snapshot
}

// FullSnapshot opens a snapshot of the whole store. It must be closed before the store is.
func (s *Store) FullSnapshot() (*FullSnapshot, error) {
	f := &FullSnapshot{db: s.db, data: s.db.Snapshot(nil)}
	f.Trees, f.HintTrees = f.trees(storage.Objects, &f.Slots), f.trees(storage.Hints, &f.Hinted)
	if err := s.db.Flush(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (f *FullSnapshot) trees(space storage.Space, slots *SlotSet) map[object.Slot]object.MerkleTree {
	trees := map[object.Slot]object.MerkleTree{}
	f.data.Summaries(space, func(slot object.Slot, sum *storage.Summary) {
		if sum.Tree != (object.MerkleTree{}) {
			slots.Add(slot)
			trees[slot] = sum.Tree
		}
	})
	return trees
}

// Close ends the snapshot.
func (f *FullSnapshot) Close() error { return f.data.Close() }

// SlotVisitor is called with the objects of a slot until it returns false or an error. An object is valid during the
// call.
type SlotVisitor = func(object.Position, object.Key, *object.Object) (bool, error)

// Scan visits the objects of one slot in order, from a position on.
func (f *FullSnapshot) Scan(from Cursor, visit SlotVisitor) error {
	return f.scan(record.WithTrees{DB: f.db, Of: f.data}, storage.Objects, from, visit)
}

// ScanHints is Scan for the objects in hints.
func (f *FullSnapshot) ScanHints(from Cursor, visit SlotVisitor) error {
	return f.scan(f.data, storage.Hints, from, visit)
}

func (f *FullSnapshot) scan(in storage.Scanner, space storage.Space, from Cursor, visit SlotVisitor) (failed error) {
	var slot SlotSet
	slot.Add(from.Slot)
	err := record.Scan(f.db, in, space, &slot, from, func(r *record.Stored) (more bool) {
		more, failed = visit(r.Key.Position(), r.Key.Key, r.Object)
		return more && failed == nil
	})
	return cmp.Or(err, failed)
}

// View calls show with a key's object, or with that of its hint; nil if there is none.
func (f *FullSnapshot) View(key object.Key, hint bool, show func(*object.Object) error) error {
	space, found := storage.Objects, false
	if hint {
		space = storage.Hints
	}
	start := Cursor{Slot: key.Slot(), At: object.PositionOf(key)}
	err := f.scan(f.data, space, start, func(at object.Position, k object.Key, o *object.Object) (bool, error) {
		if k != key {
			return at == start.At, nil
		}
		found = true
		return false, show(o)
	})
	if err == nil && !found {
		err = show(nil)
	}
	return err
}

// ScanSnapshot visits a snapshot of the whole store, including tombstones and expired objects. An object is valid only
// during its visit. The scan stops at the first error from visit and returns it. It must finish before the store is
// closed.
func (s *Store) ScanSnapshot(visit func(object.Key, *object.Object) error) (failed error) {
	snapshot := s.db.Snapshot(nil)
	whole := record.WithTrees{DB: s.db, Of: snapshot}
	err := record.Scan(s.db, whole, storage.Objects, nil, Cursor{}, func(r *record.Stored) bool {
		failed = visit(r.Key.Key, r.Object)
		return failed == nil
	})
	return errors.Join(err, failed, snapshot.Close())
}
