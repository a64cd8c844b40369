package hint

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/mem"
)

// Object is what is kept of a key for others, nil when there is no hint.
func (l *Ledger) Object(key object.Key) (*object.Object, error) {
	stored, err := l.Row(key)
	if stored == nil || err != nil {
		return nil, err
	}
	h, err := row.DecodeHint(stored, l.disk.Epoch())
	if err != nil {
		l.disk.Fail(err)
		return nil, err
	}
	return h.Object, nil
}

// Row is the row of a hint with all that it has in pieces, nil when there is none.
func (l *Ledger) Row(key object.Key) ([]byte, error) {
	if l.keys.Load() == 0 {
		return nil, nil
	}
	out, err := l.disk.Get(row.AppendHintKey(nil, key))
	if err == nil && out != nil && row.CutIn(out[row.ObjectIn(out):]) > 0 {
		out, err = l.long(key)
	}
	if err != nil {
		err = fmt.Errorf("read a hint: %w", err)
		l.disk.Fail(err)
		return nil, err
	}
	return out, nil
}

// long reads the row of a hint and its pieces as of one moment.
func (l *Ledger) long(key object.Key) (out []byte, err error) {
	iter, err := l.disk.Iter(nil, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, iter.Close()) }()
	name := row.AppendHintKey(nil, key)
	if !iter.Seek(name) || !bytes.Equal(iter.Key(), name) {
		return nil, iter.Error()
	}
	return whole(iter, iter, key.Slot())
}

// whole is the row that an iterator has come to, with its pieces, which another reads.
func whole(at, pieces *disk.Iterator, slot object.Slot) ([]byte, error) {
	value, err := at.Row()
	if err != nil {
		return nil, err
	}
	head := row.ObjectIn(value)
	debts := bytes.Clone(value[:head])
	object, err := pieces.Whole(slot, value[head:])
	return mem.Append(debts, object), err
}

// Cursor is where a scan of the hints for one node goes on. The zero value is the start.
type Cursor []byte

// Shown is a hint as such a scan shows it. The encoding is good for the visit only.
type Shown struct {
	Key   object.Key
	Debts []row.Debt
	// Encoding is that of the object, Digest that of its context.
	Encoding []byte
	Digest   causal.Digest
}

// Scan visits the hints that are owed to a node, from a place on, until visit returns false. It returns the place
// behind the last that was visited; nil when there are no more.
func (l *Ledger) Scan(owner row.Owner, from Cursor, visit func(*Shown) bool) (next Cursor, err error) {
	start, end := row.LocalRange(row.TagHint)
	if from != nil {
		start = from
	}
	err = l.read(start, end, "scan hints", func(iter *disk.Iterator) error {
		for ok := iter.First(); ok; ok = iter.Next() {
			h, err := show(iter, owner)
			if err != nil {
				return err
			}
			if h != nil && !visit(h) {
				next = append(append(Cursor(nil), iter.Key()...), 0)
				return nil
			}
		}
		return iter.Error()
	})
	return next, err
}

// read opens an iterator over some rows.
func (l *Ledger) read(start, end []byte, what string, use func(*disk.Iterator) error) error {
	iter, err := l.disk.Iter(start, end)
	if err == nil {
		err = errors.Join(use(iter), iter.Close())
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// keyIn is where the slot of a hint begins in the name of its row.
const keyIn = len(row.LocalPrefix) + 1

// show reads the row that an iterator has come to, nil when it is not owed to the node.
func show(iter *disk.Iterator, owner row.Owner) (*Shown, error) {
	value, err := iter.Row()
	if err != nil {
		return nil, err
	}
	debts, stored, err := row.SplitHint(value)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(debts, func(d row.Debt) bool { return d.Owner == owner }) {
		return nil, nil
	}
	slot, _, key, err := row.SplitKey(iter.Key()[keyIn:])
	if err != nil {
		return nil, err
	}
	if stored, err = iter.Whole(slot, stored); err != nil {
		return nil, err
	}
	p, err := row.Split(stored)
	if err != nil {
		return nil, err
	}
	o, err := object.Decode(p.Encoding)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", row.ErrCorrupt, err)
	}
	return &Shown{Key: key, Debts: debts, Encoding: p.Encoding, Digest: o.Context.Digest()}, nil
}

// Walk visits the objects that are kept for others of the slots in a set: removed and expired ones included, in the
// order of slot and position from a place on, until visit returns false.
func (l *Ledger) Walk(
	slots *object.SlotSet, from merkle.Cursor, visit func(merkle.Cursor, object.Key, *object.Object) bool,
) error {
	return l.walk(slots, from, func(at merkle.Cursor, key object.Key, iter *disk.Iterator) (bool, error) {
		o, err := l.objectAt(iter)
		return err == nil && visit(at, key, o), err
	})
}

// Count is the number of keys of a database that are kept for others, in the slots of a set. What was removed does not
// count. It reads them all.
func (l *Ledger) Count(slots *object.SlotSet, db uint8) (n int64, err error) {
	err = l.walk(slots, merkle.Cursor{}, func(_ merkle.Cursor, key object.Key, iter *disk.Iterator) (bool, error) {
		if key.DB != db {
			return true, nil
		}
		o, err := l.objectAt(iter)
		if err == nil && !o.Tombstone() {
			n++
		}
		return err == nil, err
	})
	return n, err
}

func (l *Ledger) walk(
	slots *object.SlotSet, from merkle.Cursor, visit func(merkle.Cursor, object.Key, *disk.Iterator) (bool, error),
) error {
	kept := &object.SlotSet{}
	for slot := range slots.All() {
		if l.In(slot) > 0 {
			kept.Add(slot)
		}
	}
	_, end := row.LocalRange(row.TagHint)
	return l.read(nil, end, "walk hints", func(iter *disk.Iterator) error {
		return Each(iter, kept, from,
			func(at merkle.Cursor, key object.Key) (bool, error) { return visit(at, key, iter) })
	})
}

func (l *Ledger) objectAt(iter *disk.Iterator) (*object.Object, error) {
	value, err := iter.Row()
	if err != nil {
		return nil, err
	}
	h, err := row.DecodeHint(value, l.disk.Epoch())
	if err != nil {
		return nil, err
	}
	return h.Object, nil
}

// At is the hint that an iterator has come to, with its pieces, which another iterator of the same moment reads.
func At(iter, pieces *disk.Iterator, slot object.Slot, epoch uint64) (*row.Hint, error) {
	stored, err := whole(iter, pieces, slot)
	if err != nil {
		return nil, err
	}
	return row.DecodeHint(stored, epoch)
}

// Each visits the rows of hints that an iterator has of some slots, until visit returns false.
func Each(
	iter *disk.Iterator, slots *object.SlotSet, from merkle.Cursor, visit func(merkle.Cursor, object.Key) (bool, error),
) error {
	for slot := range slots.From(from.Slot) {
		at := merkle.Position(0)
		if slot == from.Slot {
			at = from.At
		}
		for ok := iter.Seek(row.HintsFrom(slot, at)); ok; ok = iter.Next() {
			rowSlot, position, key, err := row.SplitKey(iter.Key()[keyIn:])
			if err != nil {
				return err
			}
			if rowSlot != slot {
				break
			}
			if more, err := visit(merkle.Cursor{Slot: slot, At: position}, key); err != nil || !more {
				return err
			}
		}
		if err := iter.Error(); err != nil {
			return err
		}
	}
	return nil
}
