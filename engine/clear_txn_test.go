package engine

import (
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
)

// Clear and transactions both take several shards.
func TestClearBesideTransactions(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.Dir, o.Shards = "", 4
	s := open(t, o)
	defer closeStore(t, s)
	keys := []object.Key{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	var clearing sync.WaitGroup
	defer clearing.Wait()
	for range 2 {
		clearing.Go(func() {
			for range 100 {
				if err := s.Clear(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for range 2000 {
		transact(t, s, keys, func(access *Access) {
			present := access.Object(keys[0]) != nil
			for _, key := range keys {
				if (access.Object(key) != nil) != present {
					t.Error("a transaction sees a part of a Clear")
				}
				access.Edit(key).Put(cell, nil)
			}
		})
	}
}

func TestATxnThatCopiesATreeRunsAgainAfterClear(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	s.SetStandalone(true)
	key, runs := object.Key{Name: "k"}, 0
	tx := transact(t, s, []object.Key{key}, func(access *Access) {
		if !access.RunOptimistically() {
			return
		}
		access.BulkLoad(key, func(yield func(object.CellName, []byte) bool) {
			if runs++; runs == 1 {
				must(t, s.Clear())
			}
			yield(kind.MemberCell("m"), nil)
		})
	})
	if err := tx.Tasks[0].Err; err != nil || runs != 2 || raw(t, s, key).Count(object.Set) != 1 {
		t.Errorf("%v after %d runs", err, runs)
	}
	checkTrees(t, s)
}
