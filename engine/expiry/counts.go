// Package expiry has what a store knows of the deadlines of its keys beside the keys: the rows under which it finds
// those that are due, and how many keys of a database will expire.
package expiry

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Counts counts the keys that have a deadline, by database and slot. The appliers change the counts with each write,
// and the store keeps them when it is closed. After a run that did not keep them, the keys are counted by the rows of
// deadlines.
type Counts struct {
	keys   table       // those with a deadline of their own
	fields table       // hashes that have a field with a deadline
	whole  atomic.Bool // all keys are counted

	mu     sync.Mutex // guards clears, and counts against walks that count keys of before a clear
	clears int
}

// Deadline is that of an object, which may be nil.
func Deadline(o *object.Object) int64 {
	if o == nil {
		return object.NoDeadline
	}
	return o.Deadline()
}

// Note takes note of a write. Both objects may be nil.
func (c *Counts) Note(db uint8, slot object.Slot, before, after *object.Object) {
	was := Deadline(before) != object.NoDeadline && !before.Tombstone()
	is := Deadline(after) != object.NoDeadline && !after.Tombstone()
	c.keys.note(db, slot, was, is)
}

// NoteFields takes note of whether a key had a field with a deadline before a write, and has one after it.
func (c *Counts) NoteFields(db uint8, slot object.Slot, had, has bool) {
	c.fields.note(db, slot, had, has)
}

// Clear forgets all keys. No applier may be at work.
func (c *Counts) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clears++
	c.keys.clear()
	c.fields.clear()
}

// Of is the number of keys of a database, in the slots of the set, that have a deadline. Keys that have expired and are
// not yet removed count.
func (c *Counts) Of(slots *object.SlotSet, db uint8) int64 { return c.keys.sum(slots, db) }

// WithFields is Of for the hashes that have a field with a deadline.
func (c *Counts) WithFields(slots *object.SlotSet, db uint8) int64 { return c.fields.sum(slots, db) }

// These name the counts of the last run that was closed: its epoch, then a table.
const (
	metaCounts      = "expiring"
	metaFieldCounts = "expiring-fields"
)

// Save keeps the counts, for the next run of the store. The appliers have ended.
func (c *Counts) Save(d *disk.Disk) error {
	if d.InMemory() || !c.whole.Load() {
		return nil
	}
	b := d.NewBatch()
	defer b.Close()
	for name, t := range map[string]*table{metaCounts: &c.keys, metaFieldCounts: &c.fields} {
		if err := b.Set(row.MetaKey(name), t.append(binary.AppendUvarint(nil, d.Epoch()))); err != nil {
			return err
		}
	}
	return d.ApplyLazily(b)
}

// Load takes the counts that the run before has kept, or counts by the rows of deadlines. Of many rows most are left,
// for rest, which is nil when there are none.
func (c *Counts) Load(d *disk.Disk) (rest *Walk, err error) {
	var tables [2][]byte
	for i, name := range [...]string{metaCounts, metaFieldCounts} {
		stored, err := d.Get(row.MetaKey(name))
		if err != nil {
			return nil, err
		}
		epoch, n := binary.Uvarint(stored)
		if n <= 0 || epoch+1 != d.Epoch() {
			return c.begin(d, countedAtOnce)
		}
		tables[i] = stored[n:]
	}
	if err := errors.Join(c.keys.load(tables[0]), c.fields.load(tables[1])); err != nil {
		return nil, err
	}
	c.whole.Store(true)
	return nil, nil
}

const (
	// countedAtOnce is how many rows of deadlines are looked at before the store is open. Those of most stores are, in
	// a second.
	countedAtOnce = 100_000
	// countedBeside is how many are looked at without a pause while it is at work.
	countedBeside = 1 << 10
)

// begin counts the keys by the rows of deadlines, as they are now.
func (c *Counts) begin(d *disk.Disk, atOnce int) (rest *Walk, err error) {
	now, err := d.Moment()
	if err != nil {
		return nil, err
	}
	w := &Walk{counts: c, from: now, epoch: d.Epoch()}
	if err = w.some(atOnce); err != nil || w.at == nil {
		return nil, errors.Join(err, w.end(err == nil))
	}
	return w, nil
}

// Walk counts the keys of a moment that have a deadline.
type Walk struct {
	counts *Counts
	from   *disk.Moment
	epoch  uint64
	room   object.Room
	at     Place // nil at the end
}

// Run counts what is left while the store is at work. pause is called now and then, and ends the walk when it returns
// false.
func (w *Walk) Run(pause func() bool) error {
	var err error
	for w.at != nil && err == nil && pause() {
		err = w.some(countedBeside)
	}
	return errors.Join(err, w.end(err == nil && w.at == nil))
}

func (w *Walk) end(whole bool) error {
	w.counts.whole.Store(whole)
	return w.from.Close()
}

// some looks at the next rows of deadlines.
func (w *Walk) some(limit int) error {
	start, end := row.LocalRange(row.TagDue)
	if w.at != nil {
		start = w.at
	}
	iter, err := w.from.Iter(start, end)
	if err != nil {
		return err
	}
	for ok := iter.First(); ok && err == nil; ok = iter.Next() {
		if limit--; limit < 0 {
			w.at = append(Place(nil), iter.Key()...)
			return iter.Close()
		}
		err = w.look(iter.Key())
	}
	w.at = nil
	return errors.Join(err, iter.Error(), iter.Close())
}

// look counts the key of a row, if the row is that of the key's own deadline or of the first of its fields'.
func (w *Walk) look(stored []byte) error {
	if len(stored) < row.DuePrefix {
		return fmt.Errorf("%w: deadline %x", row.ErrCorrupt, stored)
	}
	value, err := w.from.Get(stored[row.DuePrefix:])
	if value == nil || err != nil {
		return err // a Clear was cut short, where there is none
	}
	o, err := row.Decode(value, w.epoch, &w.room)
	if err != nil {
		return err
	}
	slot, _, key, err := row.SplitKey(stored[row.DuePrefix:])
	if err != nil {
		return err
	}
	firstField, err := w.nextDue(o, slot)
	if err != nil {
		return err
	}
	c, at := w.counts, row.DeadlineIn(stored)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clears == 0 { // else the key of the moment is gone
		c.keys.note(key.DB, slot, false, !o.Tombstone() && cmp.Or(row.DueIn(value), o.Deadline()) == at)
		c.fields.note(key.DB, slot, false, firstField == at)
	}
	return nil
}

// nextDue is kind.NextFieldDeadline of an object as of the walk's moment.
func (w *Walk) nextDue(o *object.Object, slot object.Slot) (at int64, err error) {
	if o.Outline == nil || !o.HasAttributes(object.Hash) {
		return kind.NextFieldDeadline(o), nil
	}
	iter, err := w.from.Iter(nil, nil)
	if err != nil {
		return 0, err
	}
	generation := row.Generation{Slot: slot, At: o.Outline.Generation}
	o.Outline.Rows = disk.Frozen{Of: iter, Generation: generation, Fail: func(failed error) { err = failed }}
	at = kind.NextFieldDeadline(o)
	return at, errors.Join(err, iter.Close())
}
