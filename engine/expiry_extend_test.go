package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// expiryIndex returns the deadlines in the expiry index, by key name.
func expiryIndex(t *testing.T, s *Store) map[string][]int64 {
	t.Helper()
	out := map[string][]int64{}
	s.eachDue(1<<60, nil, 1, func(due int64, key object.Key) bool {
		out[key.Name] = append(out[key.Name], due)
		return false
	})
	return out
}

// clockedStore is a store whose clock the test moves, in milliseconds.
func clockedStore(t *testing.T) (o Options, now *atomic.Int64) {
	now = new(atomic.Int64)
	now.Store(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli())
	o = testOptions(t, disktest.New())
	o.Now = func() time.Time { return time.UnixMilli(now.Load()) }
	return o, now
}

func expireAt(t *testing.T, s *Store, name string, at int64) {
	t.Helper()
	key := object.Key{Name: name}
	do(t, s, key, func(access *Access) {
		e := access.Edit(key)
		e.Put(cell, []byte("v"))
		e.SetDeadline(at)
	})
}

// Extending a deadline leaves its index entry in place until that entry's time.
func TestLaterDeadlineKeepsItsEntry(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	start := now.Load()
	expect := func(when string, want ...int64) {
		t.Helper()
		got := expiryIndex(t, s)["k"]
		for i := range got {
			got[i] -= start
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: entries at %d, want %d", when, got, want)
		}
	}
	expireAt(t, s, "k", start+100)
	expireAt(t, s, "k", start+500)
	expireAt(t, s, "k", start+400)
	expect("later", 100)
	closeStore(t, s)
	s = open(t, o)
	expireAt(t, s, "k", start+600)
	expect("later after a restart", 100)
	now.Store(start + 150)
	if got := expired(t, s, now.Load()); got != nil {
		t.Errorf("%s is due", got)
	}
	expect("after the first was due", 600)
	expireAt(t, s, "k", start+300)
	expect("earlier", 300)
	expireAt(t, s, "k", start+900)
	expireAt(t, s, "k", object.NoDeadline)
	expect("never")
	expireAt(t, s, "k", start+700)
	expireAt(t, s, "k", start+800)
	now.Store(start + 850)
	if got := expired(t, s, now.Load()); !slices.Equal(got, []string{"k"}) {
		t.Errorf("%s is due, want k", got)
	}
	s.SetStandalone(true)
	gone, left, _, err := s.ForgetExpired(now.Load(), nil, 10)
	if err != nil || len(gone) != 1 || len(left) != 0 {
		t.Errorf("%v are forgotten and %v left, %v", gone, left, err)
	}
	expect("gone")
	closeStore(t, s)
}

// Whatever is done to keys, each has one entry if it expires, and that is found in time.
func TestEveryDeadlineHasOneEntry(t *testing.T) {
	for _, standalone := range []bool{false, true} {
		rng := rand.New(rand.NewPCG(testkit.Seed, 7))
		o, now := clockedStore(t)
		s := open(t, o)
		s.SetStandalone(standalone)
		for range 400 {
			name := fmt.Sprint("k", rng.IntN(5))
			switch rng.IntN(8) {
			case 0:
				expireAt(t, s, name, object.NoDeadline)
			case 1:
				key := object.Key{Name: name}
				do(t, s, key, func(access *Access) { access.Edit(key).Clear() })
			case 2:
				closeStore(t, s)
				s = open(t, o)
				s.SetStandalone(standalone)
			case 3, 4:
				now.Add(rng.Int64N(300))
				if standalone {
					if _, _, _, err := s.ForgetExpired(now.Load(), nil, 100); err != nil {
						t.Fatal(err)
					}
				} else {
					expired(t, s, now.Load())
				}
			default:
				expireAt(t, s, name, now.Load()+1+rng.Int64N(1000))
			}
			checkExpiryIndex(t, s)
		}
		closeStore(t, s)
	}
}

// The entry of a key that is renamed is that of its new name.
func TestRenamedKeyHasItsEntry(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	defer closeStore(t, s)
	s.SetStandalone(true)
	expireAt(t, s, "{k}from", now.Load()+100)
	expireAt(t, s, "{k}from", now.Load()+500)
	expireAt(t, s, "{k}to", now.Load()+200)
	expireAt(t, s, "{k}to", now.Load()+300)
	from, to := object.Key{Name: "{k}from"}, object.Key{Name: "{k}to"}
	do(t, s, from, func(access *Access) { access.Rename(from, to) })
	got := expiryIndex(t, s)
	if len(got[from.Name]) != 0 || !slices.Equal(got[to.Name], []int64{now.Load() + 200}) {
		t.Errorf("entries at %v", got)
	}
}

// An index entry outside the requested slots is ignored for a minute, so that the key's coordinator can remove it.
func TestDeadlinesInOtherSlots(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	defer closeStore(t, s)
	first, later := now.Load()+100, now.Load()+10*otherSlotsGrace.Milliseconds()
	expireAt(t, s, "k", first)
	expireAt(t, s, "k", later)
	for _, tx := range []struct{ at, entry int64 }{
		{first + 1, first}, {first + otherSlotsGrace.Milliseconds(), later},
	} {
		now.Store(tx.at)
		if keys, _, err := s.expiredKeys(&object.SlotSet{}, now.Load(), nil, 10); err != nil || len(keys) > 0 {
			t.Errorf("%v are due, %v", keys, err)
		}
		if got := expiryIndex(t, s)["k"]; !slices.Equal(got, []int64{tx.entry}) {
			t.Errorf("after %d ms there are entries at %d, want %d", tx.at-first, got, tx.entry)
		}
	}
}
