package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// expiringSeen counts the keys with a deadline in two databases, and those with one of a field, by looking at all.
func expiringSeen(t *testing.T, s *Store) (n [3]int64) {
	t.Helper()
	err := s.Scan(wholeStore(), Cursor{}, func(_ Cursor, key object.Key, o *object.Object) bool {
		if !o.Tombstone() && o.Deadline() != object.NoDeadline {
			n[key.DB]++
		}
		if whole, err := s.Get(key); err == nil && kind.NextFieldDeadline(whole) != object.NoDeadline {
			n[2]++
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func wholeStore() *object.SlotSet {
	all := &object.SlotSet{}
	for slot := range object.Slot(object.Slots) {
		all.Add(slot)
	}
	return all
}

// The counts of keys with a deadline are right after random writes and clears, a stop and a crash, and so is
// the expiry index.
func TestExpiringFollowsDeadlines(t *testing.T) {
	roomyAndTight(t, 2<<10, testExpiringFollowsDeadlines)
}

func testExpiringFollowsDeadlines(t *testing.T, options optionsFunc) {
	for _, inline := range []int{2048, 0} {
		seed := testkit.Seed
		rng := rand.New(rand.NewPCG(seed, 0))
		fs := disktest.NewCrashable()
		o := options(t, fs)
		o.InlineBytes = inline
		s := open(t, o)
		some := false
		for round := range 60 {
			for range rng.IntN(40) {
				changeDeadline(t, s, rng)
			}
			switch rng.IntN(8) {
			case 0:
				if err := s.Clear(); err != nil {
					t.Fatal(err)
				}
			case 1, 2:
				closeStore(t, s)
				s = open(t, o)
			case 3, 4:
				left := disktest.Crash(fs, 50*rng.IntN(3), rand.New(rand.NewPCG(seed, uint64(round))))
				closeStore(t, s)
				fs, o.FS = left, left
				s = open(t, o)
			}
			checkExpiryIndex(t, s)
			want := expiringSeen(t, s)
			some = some || want[0] > 0 && want[1] > 0 && want[2] > 0
			a, b := s.Total(wholeStore()).Counts(0), s.Total(wholeStore()).Counts(1)
			if got := [3]int64{a.Expiring, b.Expiring, a.ExpiringFields + b.ExpiringFields}; got != want {
				t.Fatalf("seed %d, round %d: %d keys with a deadline, want %d", seed, round, got, want)
			}
		}
		closeStore(t, s)
		if !some {
			t.Errorf("seed %d: there never were keys with a deadline", seed)
		}
	}
}

// changeDeadline makes a random write to one of a few keys: strings, and hashes whose fields have deadlines.
func changeDeadline(t *testing.T, s *Store, rng *rand.Rand) {
	const far = int64(1) << 45
	key := object.Key{DB: uint8(rng.IntN(2)), Name: fmt.Sprint("k", rng.IntN(30))}
	hash, action, at := key.Name[1]%2 == 0, rng.IntN(6), far+rng.Int64N(3)
	do(t, s, key, func(access *Access) {
		switch e := access.Edit(key); {
		case action == 0:
			kind.Clear(e)
		case action == 1:
			e.SetDeadline(at)
		case action == 2:
			e.SetDeadline(object.NoDeadline)
		case hash:
			for _, field := range []string{"f", "g", "h"} { // enough to get a tree
				kind.SetField(e, []byte(field), []byte("v"))
			}
			if action == 3 {
				kind.SetFieldDeadline(e, []byte("f"), at)
			}
		default:
			e.Put(cell, []byte("v"))
			if action == 3 {
				e.SetDeadline(at)
			}
		}
	})
}
