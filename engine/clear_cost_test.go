package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// TestClearingCostsTheSame counts what removing a large collection writes and sends, against a small one.
func TestClearingCostsTheSame(t *testing.T) {
	s := openOrdered(t)
	do := func(fn func(access *Access)) {
		t.Helper()
		task := &Task{Slot: object.Key{Name: "{k}"}.Slot(), Func: funcOf(fn)}
		finish(s, task)
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
	inLog := func() uint64 {
		t.Helper()
		if err := s.Sync(); err != nil {
			t.Fatal(err)
		}
		return s.db.Disk().Stats().Logged
	}
	cost := func(fields int) (logged uint64, delta int) {
		key := object.Key{Name: fmt.Sprint("{k}", fields)}
		for from := 0; from < fields; from += 100 {
			do(func(access *Access) {
				for i := range 100 {
					kind.SetField(access.Edit(key), fmt.Append(nil, from+i), []byte("value"))
				}
			})
		}
		before := inLog()
		task := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) { kind.Clear(access.Edit(key)) })}
		finish(s, task)
		if o, err := s.Get(key); err != nil || !o.Tombstone() {
			t.Errorf("%d fields were not cleared: %v", fields, err)
		}
		return inLog() - before, len(task.Changes[0].Delta)
	}
	few, fewDelta := cost(100)
	many, manyDelta := cost(20_000)
	// A new ceiling of the clock may be logged meanwhile.
	if many > few+500 || manyDelta > fewDelta+50 {
		t.Errorf("clearing wrote %d bytes and sent %d, of a small object %d and %d", many, manyDelta, few, fewDelta)
	}
}
