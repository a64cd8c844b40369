package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A scan that is resumed after its cursor shows each key once, in order.
func TestScanResumes(t *testing.T) { roomyAndTight(t, 8<<10, testScanResumes) }

func testScanResumes(t *testing.T, options optionsFunc) {
	const keys = 600
	s := open(t, options(t, disktest.New()))
	defer closeStore(t, s)
	for i := range keys {
		name := fmt.Sprintf("{%d}%d", i%3, i)
		put(t, s, name, name)
	}
	seen := map[string]bool{}
	for from, more := (Cursor{}), true; more; {
		more = false
		must(t, s.Scan(nil, from, func(at Cursor, key object.Key, o *object.Object) bool {
			early := at.Slot < from.Slot || at.Slot == from.Slot && at.At < from.At
			if early || seen[key.Name] || string(kind.Value(o)) != key.Name {
				t.Fatalf("%s comes at %v, from %v", key.Name, at, from)
			}
			seen[key.Name], from, more = true, Cursor{Slot: at.Slot, At: at.At + 1}, true
			return len(seen)%170 != 0
		}))
	}
	if len(seen) != keys {
		t.Errorf("%d keys of %d", len(seen), keys)
	}
}

func TestSampleWrapsAround(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	for i := range 10 {
		put(t, s, fmt.Sprint(i), "v")
	}
	n, end := 0, Cursor{Slot: object.Slots - 1, At: 1<<object.PositionBits - 1}
	must(t, s.Sample(nil, []Cursor{{}, end}, 3, func(object.Key, *object.Object) { n++ }))
	if n != 6 {
		t.Errorf("%d keys, want 3 from each of two cursors", n)
	}
}
