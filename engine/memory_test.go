package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/storage"
)

// held returns the bytes of all names and records.
func held(t *testing.T, s *Store) (sum int64) {
	t.Helper()
	must(t, record.Scan(s.db, s.db, storage.Objects, nil, Cursor{}, func(r *record.Stored) bool {
		sum += int64(len(r.Key.Name) + len(r.Value))
		return true
	}))
	return sum
}

// Whatever is written, removed and forgotten, the account covers the records, and returns to zero without them.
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
		if s.UsedMemory() != bound-s.FreeMemory() {
			t.Fatalf("transaction %d: %d held and %d left of %d", tx, s.UsedMemory(), s.FreeMemory(), bound)
		}
		select {
		case <-s.MemoryPressure():
			pressed = true
		default:
		}
	}
	if want := held(t, s); s.UsedMemory() < want || !pressed || s.FreeMemory() >= 0 {
		t.Errorf("%d held, the records have %d; pressed %t, room %d", s.UsedMemory(), want, pressed, s.FreeMemory())
	}
	writeFields(t, s, object.Key{Name: "hash"}, 1000)
	put(t, s, "long", strings.Repeat("x", 2<<20))
	if want := held(t, s) + 1000*100 + 2<<20; s.UsedMemory() < want {
		t.Errorf("%d held, records and trees have %d", s.UsedMemory(), want)
	}
	must(t, s.Scan(nil, Cursor{}, func(_ Cursor, key object.Key, _ *object.Object) bool {
		do(t, s, key, func(access *Access) { access.Forget(key) })
		return true
	}))
	if s.UsedMemory() != 0 || s.db.TombstoneBytes() != 0 {
		t.Errorf("%d held without keys, %d of it by tombstones", s.UsedMemory(), s.db.TombstoneBytes())
	}
	writeFields(t, s, object.Key{Name: "hash"}, 1000)
	s.SetMemoryBound(0)
	if s.FreeMemory() < 1<<60 {
		t.Errorf("without a bound there is room for %d", s.FreeMemory())
	}
	s.SetMemoryBound(bound)
	if err := s.Clear(); err != nil {
		t.Fatal(err)
	}
	if s.UsedMemory() != 0 || s.FreeMemory() != bound {
		t.Errorf("empty: %d held, room for %d", s.UsedMemory(), s.FreeMemory())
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
	if s.FreeMemory() < 0 {
		t.Error("a store on disk holds too much")
	}
}

func TestExcessMemory(t *testing.T) {
	s := openInMemory(t)
	putDeleted(t, s, 100)
	tombstones := s.UsedMemory()
	put(t, s, "live", "v")
	s.SetMemoryBound(s.UsedMemory())
	for reserve, want := range map[TombstoneReserve]int64{
		{}: 0, {tombstones + 9, false}: 9, {tombstones + 9, true}: 9, {tombstones - 9, false}: 0,
		{tombstones - 9, true}: -9,
	} {
		if s.SetTombstoneReserve(reserve); s.ExcessMemory() != want {
			t.Errorf("%+v beside %d bytes of tombstones: %d, want %d", reserve, tombstones, s.ExcessMemory(), want)
		}
		if got := s.TombstonesBeyondReserve(); got != max(0, -want) {
			t.Errorf("%d of %d bytes are beyond %+v", got, tombstones, reserve)
		}
	}
	for bound, want := range map[int64]bool{0: false, 3 * tombstones: false, 2 * tombstones: true} {
		if s.SetMemoryBound(bound); s.CrowdedByTombstones() != want {
			t.Errorf("%d of %d bytes: crowded is not %t", tombstones, bound, want)
		}
	}
}
