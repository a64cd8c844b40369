package engine

import (
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// A watcher is notified of every kind of change to its key, before the submitter, and may submit tasks then.
func TestWatch(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	key, other := object.Key{Name: "k"}, object.Key{Name: "other"}
	var notified []object.Key
	reads := 0
	s.SetWatcher(func(keys []object.Key) {
		notified = append(notified, keys...)
		task := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) { reads++; access.Raw(key) })}
		if s.Do([]*Task{task}, nil) {
			t.Error("a task of the watcher ran within the batch that it was notified of")
		}
	})
	expect := func(what string, want ...object.Key) {
		t.Helper()
		do(t, s, key, func(*Access) {}) // runs after what the watcher has submitted
		if !slices.Equal(notified, want) || reads != len(want) {
			t.Errorf("%s: notified of %v, %d reads", what, notified, reads)
		}
		notified, reads = nil, 0
	}
	put := func(k object.Key) func(access *Access) {
		return func(access *Access) { access.Edit(k).Put(cell, []byte("v")) }
	}

	do(t, s, key, put(key))
	expect("nothing is watched")
	s.Watch(key)
	do(t, s, key, func(access *Access) { access.Raw(key) })
	expect("a read")
	do(t, s, other, put(other))
	expect("another key")
	seen := make(chan int, 1)
	task := &Task{Slot: key.Slot(), Func: funcOf(put(key))}
	do(t, s, key, func(*Access) { s.Do([]*Task{task}, func() { seen <- len(notified) }) }) // runs in the next batch
	if <-seen != 1 {
		t.Error("who wrote was notified before the watcher")
	}
	expect("a write", key)
	elsewhere := open(t, testOptions(t, disktest.New()))
	do(t, elsewhere, key, put(key))
	foreign, err := elsewhere.Get(key)
	if err != nil {
		t.Fatal(err)
	}
	closeStore(t, elsewhere)
	do(t, s, key, func(access *Access) { access.Merge(key, foreign) })
	expect("a merge", key)
	hint := &Task{Slot: key.Slot(), Func: funcOf(put(key)), FallbackFor: []Owner{"someone"}}
	finish(s, hint)
	expect("a hint", key)
	s.Unwatch(key)
	do(t, s, key, put(key))
	expect("nothing is watched any more")
}

// Emptying the store changes every key that is watched.
func TestClearNotifiesWatchers(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	var notified []object.Key
	s.SetWatcher(func(keys []object.Key) { notified = append(notified, keys...) })
	key := object.Key{Name: "k"}
	s.Watch(key)
	if err := s.Clear(); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(notified, []object.Key{key}) {
		t.Errorf("notified of %v", notified)
	}
}
