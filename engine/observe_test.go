package engine

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// An observer is notified of every changed key, and of the writer.
func TestObserve(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	var notified []Observed
	emptied := 0
	s.SetObserver(func(changed []Observed, all bool) {
		if all {
			emptied++
		}
		notified = append(notified, changed...)
	})
	run := func(by uint64, standsFor []Owner, fn funcOf) {
		t.Helper()
		task := &Task{Slot: key.Slot(), Func: fn, Origin: by, FallbackFor: standsFor}
		finish(s, task)
		if task.Err != nil {
			t.Fatal(task.Err)
		}
	}
	expect := func(what string, by ...uint64) {
		t.Helper()
		var got []uint64
		for _, o := range notified {
			if o.Key != key {
				t.Errorf("%s: notified of %v", what, o.Key)
			}
			got = append(got, o.By)
		}
		if !slices.Equal(got, by) {
			t.Errorf("%s: notified of changes by %v, want %v", what, got, by)
		}
		notified = nil
	}
	put := func(access *Access) { access.Edit(key).Put(cell, []byte("v")) }

	run(1, nil, put)
	expect("nobody observes")
	s.Observe(true)
	run(1, nil, func(access *Access) { access.Raw(key) })
	expect("a read")
	run(2, nil, put)
	object, err := s.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	if len(notified) != 1 || notified[0].Digest != object.Context.Digest() {
		t.Errorf("notified of %v", notified)
	}
	expect("a write", 2)
	run(3, []Owner{"someone"}, put)
	expect("a hint", 3)
	run(4, nil, func(access *Access) { access.Edit(key).Clear() })
	expect("a removal", 4)
	run(5, nil, func(access *Access) { access.Edit(key).Clear() })
	expect("a removal of nothing")
	if err := s.Clear(); err != nil {
		t.Fatal(err)
	}
	if emptied != 1 {
		t.Errorf("notified %d times that the store was emptied", emptied)
	}
	s.Observe(false)
	run(6, nil, put)
	expect("nobody observes any more")
}

// Each change of a key in one batch is observed with its own origin.
func TestObserveSeveralWriters(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	key := object.Key{Name: "k"}
	var by []uint64
	s.SetObserver(func(changed []Observed, _ bool) {
		for _, o := range changed {
			by = append(by, o.By)
		}
	})
	s.Observe(true)
	put := func(by uint64) *Task {
		return &Task{
			Slot: key.Slot(), Func: funcOf(func(access *Access) { access.Edit(key).Put(cell, []byte("v")) }),
			Origin: by,
		}
	}
	finish(s, put(1), put(1))
	finish(s, put(1), put(2))
	finish(s, put(1), put(2), put(2))
	if !slices.Equal(by, []uint64{1, 1, 1, 2, 1, 2, 2}) {
		t.Errorf("changes by %v", by)
	}
}
