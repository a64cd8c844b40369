// Package scan visits the objects of many slots, in the order of their rows: those that are there now, or all as of one
// moment.
//
// Tombstones and expired objects are visited, too.
package scan

import (
	"errors"
	"fmt"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Visit is called with each object, until it returns false. The object is valid only during the visit, and has no long
// payloads where its row would be too long with them: see object.Object.Cut.
type Visit = func(merkle.Cursor, object.Key, *object.Object) bool

// Objects visits the objects of some slots, in the order of slot and position from a place on. It sees each as it was
// at some time during the scan.
func Objects(d *disk.Disk, slots *object.SlotSet, from merkle.Cursor, visit Visit) error {
	rows := d.Objects()
	if err := errors.Join(walk(rows.At, d.Epoch(), slots, from, visit), rows.Close()); err != nil {
		return fmt.Errorf("scan: %w", err)
	}
	return nil
}

// Sample visits the next few objects from each of several places on. At the end of the slots it goes on at their
// beginning.
func Sample(
	d *disk.Disk, slots *object.SlotSet, places []merkle.Cursor, few int, visit func(object.Key, *object.Object),
) (err error) {
	rows := d.Objects()
	for _, from := range places {
		left := few
		next := func(_ merkle.Cursor, key object.Key, o *object.Object) bool {
			visit(key, o)
			left--
			return left > 0
		}
		if err = walk(rows.At, d.Epoch(), slots, from, next); err == nil && left > 0 {
			err = walk(rows.At, d.Epoch(), slots, merkle.Cursor{}, next)
		}
		if err != nil {
			break
		}
	}
	if err = errors.Join(err, rows.Close()); err != nil {
		return fmt.Errorf("sample: %w", err)
	}
	return nil
}

// walk visits what the iterators of some slots have.
func walk(
	rows func(object.Slot) (*disk.Iterator, error), epoch uint64, slots *object.SlotSet,
	from merkle.Cursor, visit Visit,
) error {
	var failed error       // of reading cells
	room := &object.Room{} // of one object after the other
	for slot := range slots.From(from.Slot) {
		iter, err := rows(slot)
		if err != nil {
			return err
		}
		at := merkle.Position(0)
		if slot == from.Slot {
			at = from.At
		}
		for ok := iter.Seek(row.AppendPosition(nil, slot, at)); ok; ok = iter.Next() {
			rowSlot, position, key, err := row.SplitKey(iter.Key())
			if err != nil {
				return err
			}
			if rowSlot != slot {
				break
			}
			value, err := iter.Row()
			if err != nil {
				return err
			}
			o, err := row.Decode(value, epoch, room)
			if err != nil {
				return err
			}
			if o.Outline != nil {
				o.Outline.Rows = disk.Frozen{
					Of: iter, Generation: row.Generation{Slot: slot, At: o.Outline.Generation},
					Fail: func(e error) { failed = e },
				}
			}
			if !visit(merkle.Cursor{Slot: slot, At: position}, key, o) || failed != nil {
				return failed
			}
		}
		if err := iter.Error(); err != nil {
			return err
		}
	}
	return nil
}
