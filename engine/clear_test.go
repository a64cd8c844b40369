package engine

import (
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// A standalone store is emptied for one database only while no other has keys. Removed ones do not count.
func TestClearOnly(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	first, second := object.Key{Name: "a"}, object.Key{DB: 1, Name: "b"}
	set := func(access *Access, key object.Key) { kind.Set(access.Edit(key), []byte("v"), false) }
	do(t, s, first, func(access *Access) { set(access, first) })
	do(t, s, second, func(access *Access) { set(access, second) })
	all := &object.SlotSet{}
	all.AddRun(0, object.Slots)
	try := func(want bool, keys int64) {
		t.Helper()
		if cleared, err := s.ClearOnly(0); err != nil || cleared != want {
			t.Errorf("the store was cleared: %v, %v, want %v", cleared, err, want)
		}
		if got := s.Keys(all); got != keys {
			t.Errorf("there are %d keys, tombstones included, want %d", got, keys)
		}
	}
	s.SetStandalone(true)
	try(false, 2)
	s.SetStandalone(false)
	do(t, s, second, func(access *Access) { access.Edit(second).Clear() })
	try(false, 2)
	s.SetStandalone(true)
	try(true, 0)
	verifySummaries(t, s)
}
