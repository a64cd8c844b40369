package hint

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
	"github.com/kindredkv/kindred/internal/testkit"
)

func open(t *testing.T) *disk.Disk {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// write writes the row of a hint, or removes it, and returns what it counts for.
func write(t *testing.T, d *disk.Disk, key object.Key, h *row.Hint) (e Entry) {
	t.Helper()
	b := d.NewBatch()
	name := row.AppendHintKey(nil, key)
	err := b.Delete(name)
	if len(h.Debts) > 0 {
		stored := row.AppendHint(nil, d.Epoch(), h)
		e = Entry{h.Debts, Size(key, len(stored))}
		err = b.Set(name, stored)
	}
	if err = errors.Join(err, d.ApplyLazily(b), b.Close()); err != nil {
		t.Fatal(err)
	}
	return e
}

func written(at causal.Time, value string) *object.Object {
	e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: at})
	e.Put(object.ValueCell, []byte(value))
	return e.Result()
}

// What a ledger has counted step by step is what the rows tell one that is opened with them.
func TestTheAccountIsWhatTheRowsTell(t *testing.T) {
	d := open(t)
	l, err := Open(d, 10_000)
	if err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(testkit.Seed, 0))
	entries := map[object.Key]Entry{}
	for step := range 300 {
		key := object.Key{Name: fmt.Sprint("k", rng.IntN(10))}
		h := &row.Hint{Object: written(causal.Time(step+1), fmt.Sprint("value of step ", step))}
		for _, owner := range []row.Owner{"a", "b", "c"} {
			if rng.IntN(3) == 0 {
				h.Debts = append(h.Debts, row.Debt{Owner: owner, Since: 1000 + rng.Int64N(5000)})
			}
		}
		after := write(t, d, key, h)
		l.Replace(uint64(step+1), key.Slot(), entries[key], after)
		entries[key] = after
		if l.Changed(key.Slot()) != uint64(step+1) {
			t.Fatal("the slot was not changed")
		}
		fresh, err := Open(d, 10_000)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := l.Stats(), fresh.Stats(); !reflect.DeepEqual(got, want) || l.Room() != 10_000-want.Bytes {
			t.Fatalf("seed %d, step %d: %+v, the rows tell %+v; room for %d", testkit.Seed, step, got, want, l.Room())
		}
		if l.In(key.Slot()) != fresh.In(key.Slot()) || l.For("a") != fresh.For("a") {
			t.Fatalf("seed %d, step %d: %d in the slot and %d for a, the rows tell %d and %d",
				testkit.Seed, step, l.In(key.Slot()), l.For("a"), fresh.In(key.Slot()), fresh.For("a"))
		}
	}
	l.Clear()
	if s := l.Stats(); s.Keys != 0 || s.Bytes != 0 || l.For("a") != 0 {
		t.Errorf("nothing is left, and it counts %+v", s)
	}
}

// Hints are read by key, by the node that they are for, and by slot.
func TestRowsAreRead(t *testing.T) {
	d := open(t)
	l, err := Open(d, 0)
	if err != nil {
		t.Fatal(err)
	}
	var slots object.SlotSet
	for i, owner := range []row.Owner{"a", "b", "a"} {
		key := object.Key{Name: fmt.Sprint("k", i), DB: uint8(i % 2)}
		after := write(t, d, key,
			&row.Hint{Debts: []row.Debt{{Owner: owner}}, Object: written(causal.Time(i+1), key.Name)})
		l.Replace(1, key.Slot(), Entry{}, after)
		slots.Add(key.Slot())
	}
	o, err := l.Object(object.Key{Name: "k1", DB: 1})
	if err != nil || string(o.Cell(object.ValueCell).Newest().Value()) != "k1" {
		t.Errorf("k1 is %v, %v", o, err)
	}
	if o, err = l.Object(object.Key{Name: "k1"}); o != nil || err != nil {
		t.Errorf("a key of another database is %v, %v", o, err)
	}
	seen := 0
	var from Cursor
	for range 2 {
		from, err = l.Scan("a", from, func(h *Shown) bool {
			seen++
			if h.Key.DB != 0 || h.Debts[0].Owner != "a" {
				t.Errorf("a scan for a shows %+v", h)
			}
			return false
		})
		if err != nil || from == nil {
			t.Fatalf("the scan ends early: %v", err)
		}
	}
	if from, err = l.Scan("a", from, func(*Shown) bool { return false }); seen != 2 || from != nil || err != nil {
		t.Errorf("%d hints for a were seen; %v, %v", seen, from, err)
	}
	walked := 0
	err = l.Walk(&slots, merkle.Cursor{}, func(at merkle.Cursor, key object.Key, o *object.Object) bool {
		walked++
		return at.Slot == key.Slot() && at.At == merkle.PositionOf(key) && o != nil
	})
	if n, countErr := l.Count(&slots, 0); walked != 3 || n != 2 || err != nil || countErr != nil {
		t.Errorf("a walk shows %d hints, %d of database 0; %v, %v", walked, n, err, countErr)
	}
}
