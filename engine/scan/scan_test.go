package scan

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// open returns a disk with keys k0, k1 and so on, and their slots.
func open(t *testing.T, keys int) (*disk.Disk, *object.SlotSet) {
	t.Helper()
	d := disktest.Open(t, disktest.New(), time.Now)
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	slots := &object.SlotSet{}
	for i := range keys {
		key := object.Key{Name: fmt.Sprint("k", i)}
		slots.Add(key.Slot())
		write(t, d, key)
	}
	return d, slots
}

func write(t *testing.T, d *disk.Disk, key object.Key) {
	t.Helper()
	e := object.NewEdit(nil, causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1})
	e.Put(object.ValueCell, []byte(key.Name))
	b := d.NewBatch()
	err := errors.Join(b.Set(row.AppendKey(nil, key), row.Append(nil, d.Epoch(), e.Result())),
		d.ApplyLazily(b), b.Close())
	if err != nil {
		t.Fatal(err)
	}
}

// A scan that is ended goes on behind its place, and shows each key once, in order.
func TestObjectsFromPlaceToPlace(t *testing.T) {
	d, slots := open(t, 50)
	seen := map[string]bool{}
	var from merkle.Cursor
	for more := true; more; {
		more = false
		last := from
		err := Objects(d, slots, from, func(at merkle.Cursor, key object.Key, o *object.Object) bool {
			if at.Slot < last.Slot || at.Slot == last.Slot && at.At < last.At || seen[key.Name] ||
				string(o.Cell(object.ValueCell).Newest().Value()) != key.Name {
				t.Fatalf("%s comes at %v, after %v", key.Name, at, last)
			}
			seen[key.Name], last = true, at
			from, more = merkle.Cursor{Slot: at.Slot, At: at.At + 1}, true
			return len(seen)%7 != 0
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(seen) != 50 {
		t.Errorf("%d keys of 50", len(seen))
	}
}

func TestSampleGoesOnAtTheBeginning(t *testing.T) {
	d, slots := open(t, 10)
	n := 0
	end := merkle.Cursor{Slot: object.Slots - 1, At: 1<<merkle.PositionBits - 1}
	err := Sample(d, slots, []merkle.Cursor{{}, end}, 3, func(object.Key, *object.Object) { n++ })
	if err != nil || n != 6 {
		t.Errorf("%d keys, want 3 from each of two places; %v", n, err)
	}
}

// What is written after the moment is not seen.
func TestStill(t *testing.T) {
	d, slots := open(t, 10)
	st, err := Hold(d)
	if err != nil {
		t.Fatal(err)
	}
	late := object.Key{Name: "late"}
	write(t, d, late)
	slots.Add(late.Slot())
	n := 0
	if err := st.All(slots, func(object.Key, *object.Object) error { n++; return nil }); n != 10 || err != nil {
		t.Errorf("%d keys of 10, %v", n, err)
	}
	wrong := errors.New("wrong")
	if err := st.All(slots, func(object.Key, *object.Object) error { return wrong }); !errors.Is(err, wrong) {
		t.Errorf("the error of a visit is %v", err)
	}
	for name, want := range map[string]bool{"k3": true, "late": false} {
		err := st.View(object.Key{Name: name}, false, func(o *object.Object) error {
			if (o != nil) != want {
				t.Errorf("%s is there: %t", name, o != nil)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	if err := st.Close(); err != nil {
		t.Error(err)
	}
}
