package engine

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/engine/txn"
)

// Types of hints.
type (
	// Owner is the id of a node that a hint is for, and Debt records since when that node has missed writes.
	Owner = record.Owner
	Debt  = record.Debt
	// HintStats are the statistics of all hints, and OwnerStats of the hints for one node.
	HintStats  = txn.HintStats
	OwnerStats = txn.OwnerStats
	// HintCursor is the key after which a scan of hints resumes; nil is the start.
	HintCursor = *storage.Key
)

// HintRow is one result of a scan of hints.
type HintRow struct {
	Key   object.Key
	Debts []Debt
	// Encoding is that of the object, and is valid during the visit. Digest is that of its context.
	Encoding []byte
	Digest   causal.Digest
}

func (s *Store) loadHints() error {
	s.base.Hints.Clear()
	s.SetHintBound(s.options.HintBytes)
	return record.Scan(s.db, s.db, storage.Hints, nil, Cursor{}, func(h *record.Stored) bool {
		s.base.Hints.Replace(h.Key.Key, nil, 0, h.Header.Debts, len(h.Value))
		return true
	})
}

// SetHintBound sets the maximum bytes of hints. Existing hints are kept.
func (s *Store) SetHintBound(bytes int64) { s.base.Hints.Bound(bytes) }

// HintsOf returns the number of hints in a slot.
func (s *Store) HintsOf(slot object.Slot) (n int) {
	s.db.Summary(storage.Hints, slot, func(sum *storage.Summary) { n = int(sum.Keys()) })
	return n
}

// HasHint reports whether a key has a hint, or that cannot be read.
func (s *Store) HasHint(key object.Key) bool {
	if s.HintsOf(key.Slot()) == 0 {
		return false
	}
	r, err := s.db.Get(new(storage.Hints.Key(key)), nil)
	defer r.Release()
	return err != nil || len(r.Value) > 0
}

// HintsFor returns the number of hints for a node.
func (s *Store) HintsFor(owner Owner) int64 { return s.base.Hints.For(owner) }

// HintStats returns the current statistics of hints.
func (s *Store) HintStats() HintStats { return s.base.Hints.Stats() }

// Hint returns the object in a key's hint, or nil if there is no hint.
func (s *Store) Hint(key object.Key) (*object.Object, error) { return s.peek(storage.Hints, key) }

// ScanHints visits the hints for an owner, starting at from, until visit returns false. It returns the cursor after the
// last hint visited, or nil at the end.
func (s *Store) ScanHints(owner Owner, from HintCursor, visit func(*HintRow) bool) (next HintCursor, err error) {
	var start Cursor
	if from != nil {
		start = Cursor{Slot: from.Slot(), At: from.Position()}
	}
	var encoding []byte
	err = record.Scan(s.db, s.db, storage.Hints, nil, start, func(h *record.Stored) bool {
		passed := from != nil && h.Key.Group == from.Group && h.Key.Compare(from) <= 0
		if passed || !(&record.Hint{Debts: h.Header.Debts}).Owes(owner) {
			return true
		}
		encoding = object.Append(encoding[:0], h.Object)
		if more := visit(&HintRow{h.Key.Key, h.Header.Debts, encoding, record.Digest(h.Object)}); !more {
			next = new(h.Key)
		}
		return next == nil
	})
	return next, err
}

// ScanHintObjects is like Scan, but visits the objects in hints.
func (s *Store) ScanHintObjects(slots *SlotSet, from Cursor, visit Visitor) error {
	return s.scan(s.db, storage.Hints, slots, from, visit)
}

// TotalOfHints is Total for the hints.
func (s *Store) TotalOfHints(slots *SlotSet) *storage.Summary {
	return s.db.Total(storage.Hints, slots)
}
