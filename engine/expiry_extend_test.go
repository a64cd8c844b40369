package engine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/expiry"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// expiryRowsOf returns the deadlines in the expiry index, by key name.
func expiryRowsOf(t *testing.T, s *Store) map[string][]int64 {
	t.Helper()
	out := map[string][]int64{}
	_, err := expiry.Each(s.disk, 1<<60, nil, 1<<30, func(d expiry.Row) (bool, error) {
		out[d.Key.Name] = append(out[d.Key.Name], d.Deadline)
		return true, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// clockedStore is a store whose clock the test moves, in milliseconds.
func clockedStore(t *testing.T) (o Options, now *int64) {
	now = new(int64)
	*now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	o = testOptions(t, disktest.New())
	o.Now = func() time.Time { return time.UnixMilli(*now) }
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

// Extending a deadline leaves its index row in place until that row's time.
func TestLaterDeadlineKeepsItsRow(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	start := *now
	expect := func(when string, want ...int64) {
		t.Helper()
		got := expiryRowsOf(t, s)["k"]
		for i := range got {
			got[i] -= start
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: rows under %d, want %d", when, got, want)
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
	*now = start + 150
	if got := expired(t, s, *now); got != nil {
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
	*now = start + 850
	if got := expired(t, s, *now); !slices.Equal(got, []string{"k"}) {
		t.Errorf("%s is due, want k", got)
	}
	s.SetStandalone(true)
	gone, left, _, err := s.ForgetExpired(*now, nil, 10)
	if err != nil || len(gone) != 1 || len(left) != 0 {
		t.Errorf("%v are forgotten and %v left, %v", gone, left, err)
	}
	expect("gone")
	closeStore(t, s)
}

// Whatever is done to keys, each has one row if it expires, and that is found in time.
func TestEveryDeadlineHasOneRow(t *testing.T) {
	for _, standalone := range []bool{false, true} {
		rng := rand.New(rand.NewPCG(testkit.Seed, 7))
		o, now := clockedStore(t)
		s := open(t, o)
		s.SetStandalone(standalone)
		for round := range 400 {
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
				*now += rng.Int64N(300)
				if standalone {
					if _, _, _, err := s.ForgetExpired(*now, nil, 100); err != nil {
						t.Fatal(err)
					}
				} else {
					expired(t, s, *now)
				}
			default:
				expireAt(t, s, name, *now+1+rng.Int64N(1000))
			}
			rows := expiryRowsOf(t, s)
			for i := range 5 {
				name := fmt.Sprint("k", i)
				at := expiry.Deadline(raw(t, s, object.Key{Name: name}))
				got := rows[name]
				if at == object.NoDeadline && len(got) > 0 ||
					at != object.NoDeadline && (len(got) != 1 || got[0] > at) {
					t.Fatalf("seed %d, round %d: %s expires at %d and has rows under %d",
						testkit.Seed, round, name, at, got)
				}
			}
		}
		closeStore(t, s)
	}
}

// The row of a key that is renamed is that of its new name.
func TestRenamedKeyHasItsRow(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	defer closeStore(t, s)
	s.SetStandalone(true)
	expireAt(t, s, "{k}from", *now+100)
	expireAt(t, s, "{k}from", *now+500)
	expireAt(t, s, "{k}to", *now+200)
	expireAt(t, s, "{k}to", *now+300)
	from, to := object.Key{Name: "{k}from"}, object.Key{Name: "{k}to"}
	do(t, s, from, func(access *Access) { access.Rename(from, to) })
	got := expiryRowsOf(t, s)
	if len(got[from.Name]) != 0 || !slices.Equal(got[to.Name], []int64{*now + 200}) {
		t.Errorf("rows under %v", got)
	}
}

// An index row outside the requested slots is ignored for a minute, so that the key's coordinator can remove it.
func TestDeadlinesInOtherSlots(t *testing.T) {
	o, now := clockedStore(t)
	s := open(t, o)
	defer closeStore(t, s)
	first, later := *now+100, *now+10*otherSlotsGrace.Milliseconds()
	expireAt(t, s, "k", first)
	expireAt(t, s, "k", later)
	for _, tx := range []struct{ at, row int64 }{{first + 1, first}, {first + otherSlotsGrace.Milliseconds(), later}} {
		*now = tx.at
		if keys, _, err := s.ExpiredKeysIn(&object.SlotSet{}, *now, nil, 10); err != nil || len(keys) > 0 {
			t.Errorf("%v are due, %v", keys, err)
		}
		if got := expiryRowsOf(t, s)["k"]; !slices.Equal(got, []int64{tx.row}) {
			t.Errorf("after %d ms there are rows under %d, want %d", tx.at-first, got, tx.row)
		}
	}
}
