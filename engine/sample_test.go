package engine

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

func openInMemory(t *testing.T) *Store {
	t.Helper()
	o := testOptions(t, nil)
	o.Dir, o.FS = "", DefaultOptions().FS
	s := open(t, o)
	t.Cleanup(func() { closeStore(t, s) })
	return s
}

// sampled returns the numbers of a sample's keys.
func sampled(t *testing.T, s *Store, q Sampling) (numbers []int) {
	t.Helper()
	q.Hands = []Cursor{{}}
	must(t, s.SampleInPlace(q, func(key object.Key, o *object.Object) {
		n, err := strconv.Atoi(key.Name)
		if err != nil || o.LatestWrite() == 0 || (q.Slots != nil && !q.Slots.Has(key.Slot())) {
			t.Errorf("sampled %s: %v", key.Name, o)
		}
		numbers = append(numbers, n)
	}))
	return numbers
}

// Keys with one time to live are in the expiry index in order of age, and a sample must have all ages.
func TestSamplesOfVolatileKeys(t *testing.T) {
	const volatile, wanted, farOff = 600, 100, 1 << 50
	var even SlotSet
	for slot := range object.Slot(object.Slots / 2) {
		even.Add(2 * slot)
	}
	for _, others := range []int{0, volatile, 8 * volatile} {
		s := openInMemory(t)
		for i := range others {
			put(t, s, fmt.Sprint("persistent", i), "v")
		}
		for i := range volatile {
			key := object.Key{Name: strconv.Itoa(i)}
			put(t, s, key.Name, "v")
			do(t, s, key, func(access *Access) { access.Edit(key).SetDeadline(farOff + int64(i)) })
		}
		for _, slots := range []*SlotSet{nil, &even} {
			var thirds [3]int
			for _, i := range sampled(t, s, Sampling{Slots: slots, Keys: wanted, Volatile: true, ContextOnly: true}) {
				thirds[3*i/volatile]++
			}
			if min(thirds[0], thirds[1], thirds[2]) < wanted/6 {
				t.Errorf("beside %d other keys, the sample has %v of each age", others, thirds)
			}
		}
		if got := sampled(t, s, Sampling{Keys: 3, Volatile: true, Earliest: true}); fmt.Sprint(got) != "[0 1 2]" {
			t.Errorf("the earliest are %v", got)
		}
	}
}

// putDeleted leaves n tombstones.
func putDeleted(t *testing.T, s *Store, n int) {
	t.Helper()
	for i := range n {
		key := object.Key{Name: fmt.Sprint("deleted", i)}
		put(t, s, key.Name, "v")
		do(t, s, key, func(access *Access) { access.Edit(key).Clear() })
	}
}

func TestSamplesPassOverTombstones(t *testing.T) {
	s := openInMemory(t)
	putDeleted(t, s, 500)
	for i := range 20 {
		put(t, s, strconv.Itoa(i), "v")
	}
	if got := sampled(t, s, Sampling{Keys: 10}); len(got) != 10 {
		t.Errorf("sampled %v", got)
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
	err := s.SampleInPlace(Sampling{Hands: cursors, Keys: 27},
		func(key object.Key, o *object.Object) { got += fmt.Sprint(key, o.Cells) })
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
		must(t, s.SampleInPlace(Sampling{Hands: hands, Keys: 11}, func(key object.Key, _ *object.Object) {
			seen[strings.Clone(key.Name)] = true
		}))
	}
	if len(seen) != 100 {
		t.Errorf("%d of 100 keys were sampled", len(seen))
	}
}
