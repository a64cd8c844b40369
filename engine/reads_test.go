package engine

import (
	"fmt"
	"strings"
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

func TestSampleInPlaceFindsTheSameKeys(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	for i := range 50 {
		put(t, s, fmt.Sprint(i), fmt.Sprint(i))
	}
	cursors := []Cursor{{}, {Slot: object.Slots/2 - 500}, {Slot: object.Slots - 500}}
	var got, want string
	must(t, s.Sample(nil, cursors, 9, func(key object.Key, o *object.Object) { want += fmt.Sprint(key, o.Cells) }))
	err := s.SampleInPlace(nil, cursors, 9, func(key object.Key, o *object.Object) { got += fmt.Sprint(key, o.Cells) })
	if err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// Eviction must reach all keys of a slot that has more than one sample.
func TestSampleInPlaceGoesRound(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	for i := range 100 {
		put(t, s, fmt.Sprint("{tag}", i), "v")
	}
	hands, seen := []Cursor{{}}, map[string]bool{}
	for range 10 {
		must(t, s.SampleInPlace(nil, hands, 11, func(key object.Key, _ *object.Object) {
			seen[strings.Clone(key.Name)] = true
		}))
	}
	if len(seen) != 100 {
		t.Errorf("%d of 100 keys were sampled", len(seen))
	}
}
