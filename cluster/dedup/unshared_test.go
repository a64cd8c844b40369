package dedup

import (
	"reflect"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

var someKey = object.Key{Name: "k"}

func nth(n int) Mark { return Mark{Origin: 1, Number: uint64(n)} }

func dotAt(n int) causal.Dot {
	return causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: causal.Time(n)}
}

// upTo is the context of an object with the first n changes.
func upTo(n int) causal.Context { return causal.Context{}.With(dotAt(n)) }

func objectUpTo(n int) []byte { return object.Append(nil, &object.Object{Context: upTo(n)}) }

// pileOf has so many changes of one key.
func pileOf(n int) *Unshared {
	u := &Unshared{}
	for i := 1; i <= n; i++ {
		u.Add(someKey, dotAt(i), Effect{Mark: nth(i)})
	}
	return u
}

func riding(after Mark, marks ...int) *Riders {
	r := &Riders{After: after}
	for _, n := range marks {
		r.Effects = append(r.Effects, Effect{Mark: nth(n)})
	}
	return r
}

func TestRiders(t *testing.T) {
	u := pileOf(4)
	check := func(what string, brings, own int, peer string, want *Riders) {
		t.Helper()
		if got := u.Riders(someKey, objectUpTo(brings), nth(own), peer); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	check("the first change alone", 1, 1, "a", nil)
	check("a later change of the same commit", 3, 2, "a", riding(nth(1), 3))
	check("all was told", 3, 3, "a", riding(nth(3)))
	check("another peer", 3, 3, "b", riding(Mark{}, 1, 2))
	u.Untell(someKey, "a")
	check("the peer has missed a message", 4, 4, "a", riding(Mark{}, 1, 2, 3))
	u.Shared(someKey, nth(2))
	check("another store holds two", 4, 4, "c", riding(Mark{}, 3))
	if undone := u.TakeBack(someKey, upTo(4), upTo(3)); !reflect.DeepEqual(undone, []Mark{nth(4)}) {
		t.Errorf("taken back: %v", undone)
	}
	check("an object from before that", 4, 9, "c", riding(Mark{}, 4))
	check("a later object", 5, 9, "c", nil)
	if u.Expire(someKey, nth(4)); u.Any() {
		t.Error("something is left")
	}
}

func TestAwait(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*Unshared)
		want []bool
	}{
		"an earlier change is shared": {func(u *Unshared) { u.Shared(someKey, nth(1)) }, nil},
		"the change is shared":        {func(u *Unshared) { u.Shared(someKey, nth(2)) }, []bool{true}},
		"a later change is shared":    {func(u *Unshared) { u.Shared(someKey, nth(3)) }, []bool{true}},
		"both are settled":            {func(u *Unshared) { u.Settle(someKey, nth(2)); u.Settle(someKey, nth(1)) }, []bool{true}},
		"they are taken back":         {func(u *Unshared) { u.TakeBack(someKey, upTo(3), nil) }, []bool{false}},
	} {
		u := pileOf(3)
		var got []bool
		if !u.Await(someKey, upTo(2), func(kept bool) { got = append(got, kept) }) {
			t.Fatal("nothing is waited for")
		}
		if c.then(u); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// A change that is settled goes with a later one, and its store must not say that it holds the effect.
func TestSettledChangesAreTakenBackToo(t *testing.T) {
	u := pileOf(2)
	if u.Settle(someKey, nth(1)); u.Concerns(someKey, nth(1)) || !u.Concerns(someKey, nth(2).Next()) {
		t.Error("only the second change is unshared")
	}
	if undone := u.TakeBack(someKey, upTo(2), nil); !reflect.DeepEqual(undone, []Mark{nth(1), nth(2)}) {
		t.Errorf("taken back: %v", undone)
	}
}
