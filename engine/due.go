package engine

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// DuePlace is where a look for expired objects goes on. The zero value is the start.
type DuePlace = expiry.Place

// DueAt is the place of the first deadline that is not before a Unix millisecond.
func DueAt(deadline int64) DuePlace { return expiry.At(deadline) }

// DueRange is the earliest and the latest deadline; ok is false when there is none.
func (s *Store) DueRange() (first, last int64, ok bool, err error) { return expiry.Range(s.disk) }

// Expiring is the number of keys of a database, in the slots of the set, that have a deadline. Keys that have expired and are not
// yet removed count.
func (s *Store) Expiring(slots *object.SlotSet, db uint8) int64 { return s.expiring.Of(slots, db) }

// ExpiringFields is Expiring for the hashes that have a field with a deadline.
func (s *Store) ExpiringFields(slots *object.SlotSet, db uint8) int64 {
	return s.expiring.WithFields(slots, db)
}

// Due returns at most limit keys whose deadlines, or the first of whose fields, have passed at a Unix millisecond, in the order of the rows that
// tell so from a place on, and the place behind them; nil when there are no more. A key whose deadline became later has the row of an earlier one.
func (s *Store) Due(now int64, from DuePlace, limit int) (keys []object.Key, next DuePlace, err error) {
	return s.DueIn(nil, now, from, limit)
}

// DueIn is Due for the keys of some slots; nil is for all.
func (s *Store) DueIn(slots *object.SlotSet, now int64, from DuePlace, limit int) (keys []object.Key, next DuePlace, err error) {
	next, err = s.ScanDue(slots, now, from, limit, func(key object.Key, _ *object.Object) { keys = append(keys, key) })
	return keys, next, err
}

// leftToOthers is how long the row of a key in other slots is not looked at. A node that coordinates the key removes it soon, and the row goes with it.
const leftToOthers = time.Minute

// ScanDue is DueIn for keys with their objects.
func (s *Store) ScanDue(
	slots *object.SlotSet, now int64, from DuePlace, limit int, visit func(object.Key, *object.Object),
) (next DuePlace, err error) {
	looks := s.keys.Many()
	var void []expiry.Row
	next, err = expiry.Each(s.disk, now, from, limit, func(d expiry.Row) (bool, error) {
		others := slots != nil && !slots.Has(d.Key.Slot())
		if others && now-d.Deadline < leftToOthers.Milliseconds() {
			return false, nil
		}
		o, at, err := looks.Get(d.Key)
		switch {
		case err != nil:
			return false, err
		case !d.Holds(o) && !(at == d.Deadline && o.Deadline() <= now):
			void = append(void, d)
		case others:
			return false, nil
		default:
			visit(d.Key, o)
		}
		return true, nil
	})
	if closeErr := looks.Close(); err == nil && closeErr != nil {
		err = fmt.Errorf("due: %w", closeErr)
	}
	for _, l := range s.lapse(void, false) {
		if !l.moved {
			s.dropDue(l.Row)
		}
	}
	return next, err
}

// dropDue deletes the row of a deadline that is no more, unless it is again: a row that a Clear has left behind when it was cut
// short, or of a field whose deadline has changed.
func (s *Store) dropDue(d expiry.Row) {
	s.appliers.Control(d.Key.Slot(), func() {
		o, err := s.Get(d.Key)
		if err != nil || d.Holds(o) {
			return
		}
		if r, err := s.keys.LoadShort(d.Key); err != nil || row.DueIn(r.Row()) == d.Deadline {
			return
		}
		b := s.disk.NewBatch()
		defer b.Close()
		err = b.Delete(row.AppendDueKey(nil, d.Deadline, row.AppendKey(nil, d.Key)))
		if err == nil {
			err = s.disk.ApplyLazily(b)
		}
		if err != nil {
			s.disk.Fail(fmt.Errorf("write: %w", err))
		}
	})
}

// lapse sees to a key that has the row of a deadline that has passed.
type lapse struct {
	Task
	expiry.Row
	forgets bool // the key goes when it has expired, where no other store knows of it
	moved   bool // the row stands for a later deadline, and gets that
}

// Run forgets the key, or writes its row again: see stageDue.
func (l *lapse) Run(access *Access) {
	if l.forgets && access.Sole() && access.Expired(l.Key) {
		access.Forget(l.Key)
		l.moved = false
		return
	}
	l.moved = access.MoveDue(l.Key, l.Deadline)
}

// lapse runs a lapse for each of some rows, all at once.
func (s *Store) lapse(due []expiry.Row, forgets bool) []lapse {
	lapses, tasks := make([]lapse, len(due)), make([]*Task, len(due))
	for i := range lapses {
		l := &lapses[i]
		l.Row, l.Slot, l.Body, l.forgets = due[i], due[i].Key.Slot(), l, forgets
		tasks[i] = &l.Task
	}
	done := make(chan struct{})
	if !s.Do(tasks, func() { close(done) }) {
		<-done
	}
	return lapses
}

// Keys is the key.
func (l *lapse) Keys(yield func(object.Key) bool) { yield(l.Key) }

// ForgetDue is Due for a store that is sole: it forgets the keys that have expired, and returns them beside those that are left.
func (s *Store) ForgetDue(now int64, from DuePlace, limit int) (gone, left []object.Key, next DuePlace, err error) {
	var due []expiry.Row
	next, err = expiry.Each(s.disk, now, from, limit, func(d expiry.Row) (bool, error) {
		due = append(due, d)
		return true, nil
	})
	if err != nil || len(due) == 0 {
		return nil, nil, next, err
	}
	lapses := s.lapse(due, true)
	gone = make([]object.Key, 0, len(lapses))
	for i := range lapses {
		l := &lapses[i]
		if l.moved {
			continue
		}
		if len(l.Changes) > 0 {
			gone = append(gone, l.Key)
			continue
		}
		o, err := s.Get(l.Key)
		if err != nil {
			return gone, left, next, err
		}
		if l.Holds(o) {
			left = append(left, l.Key)
		} else {
			s.dropDue(l.Row)
		}
	}
	return gone, left, next, nil
}
