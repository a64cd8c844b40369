package dirty

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/testkit"
)

func rowOf(key object.Key, value string) Row {
	return Row{row.PlaceOf(key), cache.NewRecord(key, 1, []byte(value))}
}

// TestRows compares random changes with a map.
func TestRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 0))
	rows, want := &Rows{}, map[object.Key]string{}
	drawn := func() object.Key {
		return object.Key{DB: uint8(rng.IntN(2)), Name: fmt.Sprintf("{%d}%d", rng.IntN(3), rng.IntN(200))}
	}
	for n := range 20_000 {
		switch rng.IntN(1000) {
		case 0:
			slot := drawn().Slot()
			rows.Clear(slot, slot+1, n%2 == 0)
			for key := range want {
				if key.Slot() == slot {
					delete(want, key)
				}
			}
		case 1, 2, 3, 4, 5, 6, 7, 8, 9:
			key := drawn()
			delete(want, key)
			rows.Change(nil, []object.Key{key})
		default:
			a, b := drawn(), drawn()
			want[a] = fmt.Sprint(n)
			want[b] = fmt.Sprint(n, "b")
			rows.Change([]Row{rowOf(a, want[a]), rowOf(b, want[b])}, nil)
		}
		if rows.Len() != len(want) {
			t.Fatalf("%d rows are counted after %d changes, want %d", rows.Len(), n, len(want))
		}
		key := drawn()
		if got := rows.Get(key); text(got) != want[key] {
			t.Fatalf("%v is %q after %d changes, want %q", key, text(got), n, want[key])
		}
	}
	found := 0
	for slot := range object.Slot(object.Slots) {
		all := rows.Append(nil, slot)
		if rows.Some(slot, slot+1) != (len(all) > 0) {
			t.Errorf("slot %d has %d rows, and is said to have others", slot, len(all))
		}
		if !slices.IsSortedFunc(all, func(a, b Row) int {
			return slices.Compare(row.AppendKey(nil, a.Record.Key()), row.AppendKey(nil, b.Record.Key()))
		}) {
			t.Errorf("the rows of slot %d are not in the order of the tables", slot)
		}
		found += len(all)
	}
	if found != len(want) {
		t.Errorf("%d rows, want %d", found, len(want))
	}
}

// A slot says that it is full, so searches in it stay short.
func TestFullSlot(t *testing.T) {
	rows := &Rows{}
	for n := range Full {
		slot, full := rows.Change([]Row{rowOf(object.Key{Name: fmt.Sprint("{a}", n)}, "v")}, nil)
		if want := n == Full-1; full != want || full && slot != (object.Key{Name: "{a}"}).Slot() {
			t.Fatalf("with %d rows slot %d is full: %v", n+1, slot, full)
		}
	}
}

// One batch may have any number of keys of one slot.
func TestManyRowsAtOnce(t *testing.T) {
	rows, all := &Rows{}, make([]Row, 1<<17)
	for n := range all {
		all[n] = rowOf(object.Key{Name: fmt.Sprint("{a}", n)}, fmt.Sprint(n))
	}
	if _, full := rows.Change(all, nil); !full {
		t.Error("the slot is not full")
	}
	for n := 0; n < len(all); n += 1 << 10 {
		if got := text(rows.Get(object.Key{Name: fmt.Sprint("{a}", n)})); got != fmt.Sprint(n) {
			t.Fatalf("row %d is %q", n, got)
		}
	}
}

// text is the row of a record, empty for none.
func text(r cache.Record) string {
	if r == nil {
		return ""
	}
	return string(r.Row())
}
