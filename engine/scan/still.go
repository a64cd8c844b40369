package scan

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/hint"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// FullSnapshot is all that a store held at one moment. Disk that would be free otherwise stays taken while it is open,
// memory does not. Several goroutines may read it. It must be closed, before the store is.
type FullSnapshot struct {
	// Slots hold something, Hinted have hints.
	Slots, Hinted object.SlotSet
	// Trees are those of the slots. A slot that was written to just then has none.
	Trees map[object.Slot]merkle.Tree

	epoch uint64
	rows  *disk.Moment
}

// Hold holds on to what a store holds now. The caller says what is to be known of its slots.
func Hold(d *disk.Disk) (*FullSnapshot, error) {
	rows, err := d.Moment()
	if err != nil {
		return nil, fmt.Errorf("hold: %w", err)
	}
	return &FullSnapshot{rows: rows, epoch: d.Epoch(), Trees: map[object.Slot]merkle.Tree{}}, nil
}

// Close gives the disk free.
func (st *FullSnapshot) Close() error { return st.rows.Close() }

// errEnough ends a visit in good order.
var errEnough = errors.New("enough")

// All visits all objects of some slots, each complete and valid only during its visit. An error of visit ends it, and
// is returned.
func (st *FullSnapshot) All(slots *object.SlotSet, visit func(object.Key, *object.Object) error) error {
	return st.reading(func(iter, long *disk.Iterator) error {
		return st.whole(iter, long, slots, merkle.Cursor{},
			func(_ merkle.Cursor, key object.Key, o *object.Object) error { return visit(key, o) })
	})
}

// Scan visits the objects of a slot from a position on, in the order of their positions, until visit returns false.
// Each is complete, and valid during its visit.
func (st *FullSnapshot) Scan(
	from merkle.Cursor, visit func(merkle.Position, object.Key, *object.Object) (bool, error),
) error {
	return st.reading(func(iter, long *disk.Iterator) error {
		var slot object.SlotSet
		slot.Add(from.Slot)
		err := st.whole(iter, long, &slot, from, func(at merkle.Cursor, key object.Key, o *object.Object) error {
			more, err := visit(at.At, key, o)
			if err == nil && !more {
				err = errEnough
			}
			return err
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		return err
	})
}

// reading opens iterators: over the rows of objects, and over all.
func (st *FullSnapshot) reading(use func(iter, long *disk.Iterator) error) (err error) {
	iter, err := st.rows.Iter(nil, []byte(row.CellsPrefix))
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	defer func() { err = errors.Join(err, iter.Close()) }()
	long, err := iter.Iter(nil, nil)
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	defer func() { err = errors.Join(err, long.Close()) }()
	return use(iter, long)
}

// whole is walk for complete objects. An error of visit ends it, and is returned.
func (st *FullSnapshot) whole(
	iter, long *disk.Iterator, slots *object.SlotSet, from merkle.Cursor, visit func(
		merkle.Cursor, object.Key, *object.Object,
	) error,
) error {
	var failed error
	rows := func(object.Slot) (*disk.Iterator, error) { return iter, nil }
	err := walk(rows, st.epoch, slots, from, func(at merkle.Cursor, key object.Key, o *object.Object) bool {
		if o.Cut > 0 {
			if o, failed = long.Object(key, st.epoch); failed != nil {
				return false
			}
			if o.Outline != nil {
				o.Outline.Rows = disk.Frozen{
					Of: long, Generation: row.Generation{Slot: key.Slot(), At: o.Outline.Generation},
					Fail: func(e error) { failed = errors.Join(failed, e) },
				}
			}
		}
		failed = errors.Join(visit(at, key, o), failed)
		return failed == nil
	})
	return errors.Join(err, failed)
}

// ScanHints is Scan for what the store kept for others.
func (st *FullSnapshot) ScanHints(
	from merkle.Cursor, visit func(merkle.Position, object.Key, *object.Object) (bool, error),
) error {
	if !st.Hinted.Has(from.Slot) {
		return nil
	}
	var slot object.SlotSet
	slot.Add(from.Slot)
	return st.hints(&slot, from, func(at merkle.Cursor, key object.Key, hints, long *disk.Iterator) (bool, error) {
		h, err := hint.At(hints, long, key.Slot(), st.epoch)
		if err != nil {
			return false, err
		}
		return visit(at.At, key, h.Object)
	})
}

// HintTrees are trees of the hints, by their slots. Objects that are kept for several count once.
func (st *FullSnapshot) HintTrees() (map[object.Slot]merkle.Tree, error) {
	out := map[object.Slot]merkle.Tree{}
	err := st.hints(&st.Hinted, merkle.Cursor{},
		func(at merkle.Cursor, key object.Key, hints, _ *disk.Iterator) (bool, error) {
			stored, err := hints.Row()
			if err != nil {
				return false, err
			}
			h, err := row.DecodeHint(stored, st.epoch)
			if err != nil {
				return false, err
			}
			tree := out[at.Slot]
			tree.Replace(at.At.Bucket(), 0, merkle.Leaf(key, h.Object.Context.Digest()))
			out[at.Slot] = tree
			return true, nil
		})
	return out, err
}

// hints visits the rows of hints of some slots, with an iterator that has come to each and another over all rows.
func (st *FullSnapshot) hints(
	slots *object.SlotSet, from merkle.Cursor, visit func(
		at merkle.Cursor, key object.Key, hints, long *disk.Iterator,
	) (bool, error),
) error {
	return st.reading(func(_, long *disk.Iterator) (err error) {
		hints, err := long.Iter(row.LocalRange(row.TagHint))
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, hints.Close()) }()
		return hint.Each(hints, slots, from,
			func(at merkle.Cursor, key object.Key) (bool, error) { return visit(at, key, hints, long) })
	})
}

// View shows what the store held of a key, or kept of it for others when hint is set; nil for nothing.
func (st *FullSnapshot) View(key object.Key, hint bool, show func(*object.Object) error) error {
	scan, found := st.Scan, false
	if hint {
		scan = st.ScanHints
	}
	place := merkle.Cursor{Slot: key.Slot(), At: merkle.PositionOf(key)}
	err := scan(place, func(at merkle.Position, k object.Key, o *object.Object) (bool, error) {
		if found = k == key; found {
			return false, show(o)
		}
		return at == place.At, nil
	})
	if err == nil && !found {
		err = show(nil)
	}
	return err
}
