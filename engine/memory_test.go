package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/quota"
)

func held(t *testing.T, s *Store) (sum int64) {
	t.Helper()
	all := &object.SlotSet{}
	for slot := range object.Slot(object.Slots) {
		all.Add(slot)
	}
	err := s.Scan(all, Place{}, func(_ Place, key object.Key, o *object.Object) bool {
		sum += quota.Footprint(key, o)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// Whatever is written, removed and forgotten, the account is what the rows add up to.
func TestMemoryAccount(t *testing.T) {
	o := testOptions(t, nil)
	o.Dir, o.FS = "", DefaultOptions().FS
	s := open(t, o)
	defer closeStore(t, s)
	const bound = 20_000
	s.SetMemoryBound(bound)
	rng := rand.New(rand.NewPCG(3, 4))
	pressed := false
	for tx := range 3000 {
		key := object.Key{Name: fmt.Sprint("k", rng.IntN(100)), DB: uint8(rng.IntN(2))}
		do(t, s, key, func(access *Access) {
			switch kind := rng.IntN(10); {
			case kind == 0 && access.Raw(key) != nil:
				access.Forget(key)
			case kind < 3 && access.Object(key) != nil:
				access.Edit(key).Clear()
			default:
				access.Edit(key).Put(cell, bytes.Repeat([]byte("x"), rng.IntN(300)))
			}
		})
		if s.Held() != bound-s.Room() {
			t.Fatalf("transaction %d: %d held and %d left of %d", tx, s.Held(), s.Room(), bound)
		}
		select {
		case <-s.Pressed():
			pressed = true
		default:
		}
	}
	if want := held(t, s); s.Held() != want || !pressed || s.Room() >= 0 {
		t.Errorf("%d held, the rows have %d; pressed %t, room %d", s.Held(), want, pressed, s.Room())
	}
	s.SetMemoryBound(0)
	if s.Room() < 1<<60 {
		t.Errorf("without a bound there is room for %d", s.Room())
	}
	s.SetMemoryBound(bound)
	if err := s.Clear(); err != nil {
		t.Fatal(err)
	}
	if s.Held() != 0 || s.Room() != bound {
		t.Errorf("empty: %d held, room for %d", s.Held(), s.Room())
	}
}

// A store on disk has no bound.
func TestNoMemoryLimitOnDisk(t *testing.T) {
	o := testOptions(t, nil)
	o.Dir, o.FS = t.TempDir(), DefaultOptions().FS
	s := open(t, o)
	defer closeStore(t, s)
	s.SetMemoryBound(1)
	key := object.Key{Name: "k"}
	do(t, s, key, func(access *Access) { access.Edit(key).Put(cell, []byte("v")) })
	if s.Room() < 0 {
		t.Error("a store on disk holds too much")
	}
}
