package txn

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/object"
)

// Of what has changed, a watcher is notified of the keys that are watched at that time.
func TestKeys(t *testing.T) {
	var w Watched
	var notified [][]object.Key
	a, b, c := object.Key{Name: "a"}, object.Key{Name: "b"}, object.Key{Name: "a", DB: 1}
	change := func(keys ...object.Key) []object.Key {
		return slices.DeleteFunc(keys, func(key object.Key) bool { return !w.Has(key) })
	}
	w.Add(a)
	w.Notify(change(a)) // no callback is set
	w.SetCallback(func(keys []object.Key) { notified = append(notified, slices.Clone(keys)) })
	w.Add(b)
	w.Add(b)
	if got := change(c, b, a); !slices.Equal(got, []object.Key{b, a}) {
		t.Errorf("of three changed keys %v are watched", got)
	}
	w.Notify(change(c))
	w.Remove(a)
	w.Remove(c)
	w.Notify(change(a, b))
	w.NotifyAll()
	w.Remove(b)
	w.NotifyAll()
	if w.Has(b) || len(notified) != 2 || !slices.Equal(notified[0], []object.Key{b}) ||
		!slices.Equal(notified[1], []object.Key{b}) {
		t.Errorf("notified of %v", notified)
	}
}

// An observer is notified of everything, and of a store that was emptied.
func TestObserver(t *testing.T) {
	var o Observer
	o.Notify([]Observed{{}}) // no callback is set
	var notified []Observed
	emptied := 0
	o.SetCallback(func(changed []Observed, all bool) {
		notified = append(notified, changed...)
		if all {
			emptied++
		}
	})
	if o.On() {
		t.Error("it is on at the beginning")
	}
	o.SetEnabled(true)
	want := Observed{Key: object.Key{Name: "k"}, Digest: 1, By: 2}
	o.Notify([]Observed{want})
	o.Notify(nil)
	o.NotifyAll()
	if !o.On() || !slices.Equal(notified, []Observed{want}) || emptied != 1 {
		t.Errorf("notified of %v, and %d times that the store was emptied", notified, emptied)
	}
}
