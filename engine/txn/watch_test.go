package txn

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// Of what has changed, a watcher is told of the keys that are watched at that time.
func TestKeys(t *testing.T) {
	var w Watched
	var told [][]object.Key
	a, b, c := object.Key{Name: "a"}, object.Key{Name: "b"}, object.Key{Name: "a", DB: 1}
	change := func(keys ...object.Key) []object.Key {
		return slices.DeleteFunc(keys, func(key object.Key) bool { return !w.Has(key) })
	}
	w.Add(a)
	w.Tell(change(a)) // nobody is there to be told
	w.Call(func(keys []object.Key) { told = append(told, slices.Clone(keys)) })
	w.Add(b)
	w.Add(b)
	if got := change(c, b, a); !slices.Equal(got, []object.Key{b, a}) {
		t.Errorf("of three changed keys %v are watched", got)
	}
	w.Tell(change(c))
	w.Remove(a)
	w.Remove(c)
	w.Tell(change(a, b))
	w.TellAll()
	w.Remove(b)
	w.TellAll()
	if w.Has(b) || len(told) != 2 || !slices.Equal(told[0], []object.Key{b}) ||
		!slices.Equal(told[1], []object.Key{b}) {
		t.Errorf("told of %v", told)
	}
}

// An observer is told of everything, and of a store that was emptied.
func TestObserver(t *testing.T) {
	var o Observer
	o.Tell([]Observed{{}}) // nobody is there to be told
	var told []Observed
	emptied := 0
	o.Call(func(changed []Observed, all bool) {
		told = append(told, changed...)
		if all {
			emptied++
		}
	})
	if o.On() {
		t.Error("it is on at the beginning")
	}
	o.Switch(true)
	want := Observed{Key: object.Key{Name: "k"}, Digest: 1, By: 2}
	o.Tell([]Observed{want})
	o.Tell(nil)
	o.TellAll()
	if !o.On() || !slices.Equal(told, []Observed{want}) || emptied != 1 {
		t.Errorf("told of %v, and %d times that the store was emptied", told, emptied)
	}
}
