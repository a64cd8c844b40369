package expiry

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// table counts keys by database and slot. The counts of a database are nil until it has had such a key.
type table [256]atomic.Pointer[[object.Slots]atomic.Int32]

// note takes note of whether a key counted before a write, and counts after it.
func (t *table) note(db uint8, slot object.Slot, was, is bool) {
	switch {
	case is && !was:
		t.add(db, slot, 1)
	case was && !is:
		t.add(db, slot, -1)
	}
}

func (t *table) add(db uint8, slot object.Slot, n int32) {
	of := &t[db]
	if of.Load() == nil {
		of.CompareAndSwap(nil, new([object.Slots]atomic.Int32))
	}
	of.Load()[slot].Add(n)
}

func (t *table) clear() {
	for db := range t {
		t[db].Store(nil)
	}
}

func (t *table) sum(slots *object.SlotSet, db uint8) (n int64) {
	if of := t[db].Load(); of != nil {
		for slot := range slots.All() {
			n += int64(of[slot].Load())
		}
	}
	return max(0, n)
}

// append appends slot, database and count of each count that is positive.
func (t *table) append(b []byte) []byte {
	for db := range t {
		of := t[db].Load()
		for slot := 0; of != nil && slot < object.Slots; slot++ {
			if n := of[slot].Load(); n > 0 {
				b = append(binary.BigEndian.AppendUint16(b, uint16(slot)), byte(db))
				b = binary.AppendUvarint(b, uint64(n))
			}
		}
	}
	return b
}

// load adds the counts that append has written.
func (t *table) load(stored []byte) error {
	for len(stored) > 0 {
		if len(stored) < 4 {
			return fmt.Errorf("%w: counts of deadlines", row.ErrCorrupt)
		}
		slot, db := object.Slot(binary.BigEndian.Uint16(stored)), stored[2]
		count, n := binary.Uvarint(stored[3:])
		if n <= 0 || slot >= object.Slots {
			return fmt.Errorf("%w: counts of deadlines", row.ErrCorrupt)
		}
		t.add(db, slot, int32(count))
		stored = stored[3+n:]
	}
	return nil
}
