package quota

import (
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

func TestAccount(t *testing.T) {
	a := New()
	expect := func(what string, held, left int64, pressed bool) {
		t.Helper()
		was := false
		select {
		case <-a.Pressed():
			was = true
		default:
		}
		if a.Held() != held || a.Left() != left || was != pressed {
			t.Errorf("%s: %d held, %d left, pressed %t; want %d, %d, %t",
				what, a.Held(), a.Left(), was, held, left, pressed)
		}
	}
	a.Grow(100)
	expect("no bound", 100, boundless-100, false)
	a.Bound(150)
	expect("a bound", 100, 50, false)
	a.Grow(51)
	a.Grow(1)
	expect("too much", 152, -2, true)
	a.Grow(-3)
	expect("less", 149, 1, false)
	a.Bound(100)
	expect("a smaller bound", 149, -49, true)
	a.Empty()
	expect("nothing", 0, 100, false)
	a.Bound(0)
	expect("no bound any more", 0, boundless, false)
}

// A key that is forgotten counts for nothing, and a tombstone for something.
func TestFootprint(t *testing.T) {
	key := object.Key{Name: "name"}
	tombstone := &object.Object{
		Context: causal.Context{}.With(causal.Dot{Actor: causal.Actor{Node: 1, Birth: 1}, Time: 1}),
	}
	if Footprint(key, nil) != 0 || Footprint(key, &object.Object{}) != 0 {
		t.Error("nothing takes room")
	}
	if got, least := Footprint(key, tombstone), int64(rowOverhead+len(key.Name)); got <= least {
		t.Errorf("a tombstone takes %d", got)
	}
}
