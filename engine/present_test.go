package engine

import (
	"fmt"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// The presence filter never misses a stored key, however often it is rebuilt meanwhile.
func TestFilterIsBuiltWhileKeysAreAdded(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	keys := 20_000
	if testing.Short() {
		keys = 4000
	}
	name := func(i int) object.Key { return object.Key{DB: uint8(i % 3), Name: fmt.Sprint("k", i)} }
	var building sync.WaitGroup
	stop := make(chan struct{})
	building.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				s.buildPresent()
			}
		}
	})
	for i := range keys {
		do(t, s, name(i), func(access *Access) { access.Edit(name(i)).Put(cell, []byte("v")) })
		for _, j := range []int{i, i / 2, 0} {
			if !s.keys.MayHave(name(j)) {
				t.Fatalf("after %d keys the filter does not have key %d", i+1, j)
			}
		}
	}
	close(stop)
	building.Wait()
	wrong := 0
	for i := range keys {
		if !s.keys.MayHave(name(i)) {
			t.Fatalf("at the end the filter does not have key %d", i)
		}
		if s.keys.MayHave(object.Key{DB: 9, Name: name(i).Name}) {
			wrong++
		}
	}
	if wrong > keys/20 {
		t.Errorf("%d of %d absent keys pass", wrong, keys)
	}
}

// What a store held before it was opened is in the filter, and FLUSHALL empties it.
func TestFilterOfAnOpenedStore(t *testing.T) {
	o := testOptions(t, disktest.New())
	s := open(t, o)
	put(t, s, "k", "1")
	closeStore(t, s)
	s = open(t, o)
	defer closeStore(t, s)
	if !s.buildPresent() || !s.keys.MayHave(object.Key{Name: "k"}) {
		t.Fatal("the filter does not have a key from before")
	}
	if got := value(t, s, "k"); got != "1" {
		t.Fatalf("k is %q", got)
	}
	err := s.Clear()
	has := s.keys.MayHave(object.Key{Name: "k"})
	if err != nil || has {
		t.Fatalf("all keys were removed, %v, and the filter has one: %v", err, has)
	}
	put(t, s, "k", "2")
	if got := value(t, s, "k"); got != "2" {
		t.Fatalf("k is %q", got)
	}
}

// The presence filter never misses a cell of a large object: cached or not, during a rebuild, or after reopening.
func TestFilterOfCells(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.InlineBytes = 0
	s := open(t, o)
	defer func() { closeStore(t, s) }()
	key := object.Key{Name: "h"}
	const fields = 3000
	name := func(i int) object.CellName { return object.CellName(fmt.Sprintf("%c%d", object.Hash, i)) }
	has := func(i int) (has bool) {
		t.Helper()
		o, err := s.Get(key)
		if err != nil {
			t.Fatal(err)
		}
		return o.Cell(name(i)) != nil
	}
	for i := range fields {
		if i%100 == 0 {
			s.buildPresent()
		}
		do(t, s, key, func(access *Access) { access.Edit(key).Put(name(i), []byte("v")) })
		if i%50 == 0 {
			s.cache.Clear()
		}
		if !has(i) || !has(i/2) {
			t.Fatalf("after %d fields one is not there", i+1)
		}
	}
	closeStore(t, s)
	s = open(t, o)
	s.buildPresent()
	for i := range fields {
		if !has(i) {
			t.Fatalf("field %d is not there after the store was opened", i)
		}
	}
	before := s.present.Added()
	do(t, s, key, func(access *Access) {
		for i := range fields {
			access.Edit(key).Put(name(i), []byte("w"))
			if i%100 == 0 && access.Object(key).Cell(name(fields+i)) != nil { // the object is put together each time
				t.Errorf("field %d is there", fields+i)
			}
		}
	})
	if added := s.present.Added(); added != before {
		t.Errorf("%d hashes were added for cells that had been there", added-before)
	}
	passed, at := 0, row.Generation{Slot: key.Slot(), At: keptOf(t, s, key).Generation}
	for i := range fields {
		var room row.CacheKeyRoom
		if s.keys.MayHave(at.CacheKey(room[:0], name(fields+i))) {
			passed++
		}
	}
	if passed > fields/20 {
		t.Errorf("%d of %d absent cells pass", passed, fields)
	}
}

func keptOf(t *testing.T, s *Store, key object.Key) *object.Outline {
	t.Helper()
	o, err := s.Get(key)
	if err != nil || o == nil || o.Outline == nil {
		t.Fatalf("%v, %v has no cells in rows", o, err)
	}
	return o.Outline
}
