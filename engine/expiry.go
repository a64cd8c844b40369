package engine

import (
	"fmt"
	"time"

	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// ExpiryCursor is a position in the expiry index. The zero value is the start.
type ExpiryCursor = expiry.Place

// ExpiryCursorAt returns the position of the first deadline at or after a Unix millisecond.
func ExpiryCursorAt(deadline int64) ExpiryCursor { return expiry.At(deadline) }

// DeadlineRange returns the earliest and the latest deadline in the expiry index; ok is false if it is empty.
func (s *Store) DeadlineRange() (first, last int64, ok bool, err error) { return expiry.Range(s.disk) }

// Expiring returns the number of keys of a database in slots that have a deadline, including expired keys that are not
// yet removed.
func (s *Store) Expiring(slots *object.SlotSet, db uint8) int64 { return s.expiring.Of(slots, db) }

// ExpiringFields is like Expiring, but counts hashes that have a field with a deadline.
func (s *Store) ExpiringFields(slots *object.SlotSet, db uint8) int64 {
	return s.expiring.WithFields(slots, db)
}

// ExpiredKeys returns up to limit keys that have expired, or have an expired field, at the Unix millisecond now. It
// reads the expiry index in order, starting at from; a key whose deadline was extended may be indexed under the earlier
// one. next is where to resume, or nil at the end.
func (s *Store) ExpiredKeys(now int64, from ExpiryCursor, limit int) (keys []object.Key, next ExpiryCursor, err error) {
	return s.ExpiredKeysIn(nil, now, from, limit)
}

// ExpiredKeysIn is ExpiredKeys restricted to slots; nil means all.
func (s *Store) ExpiredKeysIn(
	slots *object.SlotSet, now int64, from ExpiryCursor, limit int,
) (keys []object.Key, next ExpiryCursor, err error) {
	next, err = s.ScanExpired(slots, now, from, limit,
		func(key object.Key, _ *object.Object) { keys = append(keys, key) })
	return keys, next, err
}

// otherSlotsGrace is how long an expired index row outside the requested slots is ignored. The key's coordinator will
// soon remove the key, and the row with it.
const otherSlotsGrace = time.Minute

// ScanExpired is like ExpiredKeysIn, but visits each key with its object.
func (s *Store) ScanExpired(
	slots *object.SlotSet, now int64, from ExpiryCursor, limit int, visit func(object.Key, *object.Object),
) (next ExpiryCursor, err error) {
	reader := s.keys.Many()
	var stale []expiry.Row
	next, err = expiry.Each(s.disk, now, from, limit, func(d expiry.Row) (bool, error) {
		others := slots != nil && !slots.Has(d.Key.Slot())
		if others && now-d.Deadline < otherSlotsGrace.Milliseconds() {
			return false, nil
		}
		o, at, err := reader.Get(d.Key)
		switch {
		case err != nil:
			return false, err
		case !d.Holds(o) && !(at == d.Deadline && o.Deadline() <= now):
			stale = append(stale, d)
		case others:
			return false, nil
		default:
			visit(d.Key, o)
		}
		return true, nil
	})
	if closeErr := reader.Close(); err == nil && closeErr != nil {
		err = fmt.Errorf("due: %w", closeErr)
	}
	for _, l := range s.runExpiryTasks(stale, false) {
		if !l.moved {
			s.dropExpiryRow(l.Row)
		}
	}
	return next, err
}

// dropExpiryRow deletes a stale row of the expiry index, unless it has become valid again. An interrupted Clear leaves
// such rows, as does a change of a field's deadline.
func (s *Store) dropExpiryRow(d expiry.Row) {
	s.shards.Control(d.Key.Slot(), func() {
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

// expiryTask handles a key whose row in the expiry index has passed.
type expiryTask struct {
	Task
	expiry.Row
	forgets bool // forget the key if it has expired and the store is standalone
	moved   bool // result: the deadline was extended, and the row has moved there
}

// Run forgets the key or moves its index row: see stageExpiry in package batch.
func (l *expiryTask) Run(access *Access) {
	if l.forgets && access.Standalone() && access.Expired(l.Key) {
		access.Forget(l.Key)
		l.moved = false
		return
	}
	l.moved = access.MoveExpiryRow(l.Key, l.Deadline)
}

// runExpiryTasks submits one expiryTask per row, all together, and waits for them.
func (s *Store) runExpiryTasks(due []expiry.Row, forgets bool) []expiryTask {
	results, tasks := make([]expiryTask, len(due)), make([]*Task, len(due))
	for i := range results {
		l := &results[i]
		l.Row, l.Slot, l.Func, l.forgets = due[i], due[i].Key.Slot(), l, forgets
		tasks[i] = &l.Task
	}
	done := make(chan struct{})
	if !s.Do(tasks, func() { close(done) }) {
		<-done
	}
	return results
}

// Keys implements Keyed.
func (l *expiryTask) Keys(yield func(object.Key) bool) { yield(l.Key) }

// ForgetExpired is ExpiredKeys for a standalone store. It forgets the expired keys and returns them in gone; left has
// the keys that the caller still has to handle.
func (s *Store) ForgetExpired(
	now int64, from ExpiryCursor, limit int,
) (gone, left []object.Key, next ExpiryCursor, err error) {
	var due []expiry.Row
	next, err = expiry.Each(s.disk, now, from, limit, func(d expiry.Row) (bool, error) {
		due = append(due, d)
		return true, nil
	})
	if err != nil || len(due) == 0 {
		return nil, nil, next, err
	}
	results := s.runExpiryTasks(due, true)
	gone = make([]object.Key, 0, len(results))
	for i := range results {
		l := &results[i]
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
			s.dropExpiryRow(l.Row)
		}
	}
	return gone, left, next, nil
}
