package engine

import (
	"math/rand/v2"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

// Sampling asks for some of the existing keys of an in-memory store.
type Sampling struct {
	// Slots may be nil for all.
	Slots *SlotSet
	// Keys is about how many are wanted.
	Keys int
	// Hands are where runs of adjacent keys begin. Each is advanced to the last key that it has passed.
	Hands []Cursor
	// Volatile restricts the sample to keys with a deadline, and Earliest further to those that expire first.
	Volatile, Earliest bool
	// ContextOnly allows objects without their cells.
	ContextOnly bool
}

// maxPassed is how many keys a sample may pass in the hash table for each volatile one. The expiry index is about as
// many times slower.
const maxPassed = 4

// SampleInPlace visits a sample. visit must not block, use the store, read an object's tree or keep the key.
func (s *Store) SampleInPlace(q Sampling, visit func(object.Key, *object.Object)) error {
	passed := int64(q.Keys)
	if q.Volatile {
		passed = passed * s.LiveKeys() / max(s.Total(nil).Expiring(), 1)
	}
	if q.Earliest || passed > maxPassed*int64(q.Keys) {
		return s.sampleDeadlines(q, visit)
	}
	found, codec, run := false, record.CodecOf(s.db), int(passed)/len(q.Hands)
	codec.ContextOnly = q.ContextOnly
	err := s.sample(codec, storage.InPlace{DB: s.db}, q.Slots, q.Hands, run, func(r *record.Stored) {
		if !q.Volatile || storage.FlagsOf(r.Value)&storage.Expiring != 0 {
			found = true
			visit(r.Key.Key, r.Object)
		}
	})
	if err == nil && !found && q.Volatile { // they are in other parts of the table
		return s.sampleDeadlines(q, visit)
	}
	return err
}

// Sample is like Scan, but visits a few objects from each of several cursors. It wraps around after the last slot.
func (s *Store) Sample(slots *SlotSet, cursors []Cursor, few int, visit func(object.Key, *object.Object)) error {
	return s.sample(record.CodecOf(s.db), s.db, slots, slices.Clone(cursors), few,
		func(r *record.Stored) { visit(r.Key.Key, r.Object) })
}

func (s *Store) sample(
	codec record.Codec, in storage.Scanner, slots *SlotSet, cursors []Cursor, few int, visit func(*record.Stored),
) error {
	var left int
	var last Cursor
	next := func(r *record.Stored) bool {
		visit(r)
		left, last = left-1, r.Cursor()
		return left > 0
	}
	for i, from := range cursors {
		left = few
		err := codec.Scan(s.db, in, storage.Objects, slots, from, next)
		if err == nil && left > 0 {
			err = codec.Scan(s.db, in, storage.Objects, slots, Cursor{}, next)
		}
		if err != nil {
			return err
		}
		cursors[i] = last
	}
	return nil
}

// sampleDeadlines takes a sample from the expiry index.
func (s *Store) sampleDeadlines(q Sampling, visit func(object.Key, *object.Object)) error {
	index, n := s.db.Index(), q.Keys
	keys, entries := make([]object.Key, 0, n), index.Len()
	runs := 1
	if !q.Earliest && entries > int64(n) {
		runs = (n + deadlineRun - 1) / deadlineRun
	}
	for run := range runs {
		from, goal, left := "", n*(run+1)/runs, entriesPerSampled*n/runs
		if runs > 1 {
			from, _, _ = index.At((int64(run)*entries + rand.Int64N(entries)) / int64(runs))
		}
		index.Ascend(from, func(entry string, _ []byte) bool {
			if _, key := record.SplitIndexKey(entry); q.Slots == nil || q.Slots.Has(key.Slot()) {
				keys = append(keys, key)
			}
			left--
			return len(keys) < goal && left > 0
		})
	}
	index.Unpin()
	return s.PeekEach(len(keys), func(i int) object.Key { return keys[i] }, func(i int, o *object.Object) {
		if o != nil && o.Deadline() != object.NoDeadline && !o.Tombstone() {
			visit(keys[i], o)
		}
	})
}

const (
	// deadlineRun is how many neighbors in the index a sample takes. They are usually of one age, so it is few.
	deadlineRun = 4
	// entriesPerSampled bounds the search for keys of the wanted slots.
	entriesPerSampled = 64
)
