package engine

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// TestRemove checks removals as the txn function sees them and as they are stored, with and without other replicas.
func TestRemove(t *testing.T) {
	for _, standalone := range []bool{false, true} {
		t.Run(fmt.Sprint("standalone ", standalone), func(t *testing.T) {
			s := open(t, testOptions(t, disktest.New()))
			defer closeStore(t, s)
			s.SetStandalone(standalone)
			key := func(i int) object.Key { return object.Key{Name: fmt.Sprint("{slot}", i)} }
			const keys = 400 // more than are looked up together
			var all []object.Key
			for i := range keys {
				put(t, s, key(i).Name, "v")
				all = append(all, key(i))
			}
			all = append(all, key(0), key(keys)) // one is named twice, and one is not there
			do(t, s, key(0), func(access *Access) {
				if n := access.Remove(all); n != keys {
					t.Errorf("%d keys were there", n)
				}
				if access.Object(key(1)) != nil || access.Remove(all) != 0 {
					t.Error("the txn function still sees what it has removed")
				}
				access.Edit(key(2)).Put(cell, []byte("again"))
				if access.Remove([]object.Key{key(2)}) != 1 {
					t.Error("what the txn function has written since is not there")
				}
				access.Edit(key(3)).Put(cell, []byte("kept"))
			})
			for i := range keys {
				want := ""
				if i == 3 {
					want = "kept"
				}
				if got := value(t, s, key(i).Name); got != want {
					t.Errorf("key %d is %q, want %q", i, got, want)
				}
			}
			if left := raw(t, s, key(1)) != nil; left == standalone {
				t.Errorf("something is left of a removed key: %v", left)
			}
			put(t, s, key(1).Name, "new")
			if got := value(t, s, key(1).Name); got != "new" {
				t.Errorf("a key that was removed and written again is %q", got)
			}
		})
	}
}

// A refused removal changes nothing, even for later tasks.
func TestRefusedRemoval(t *testing.T) {
	s := open(t, testOptions(t, disktest.New()))
	defer closeStore(t, s)
	s.SetStandalone(true)
	put(t, s, "k", "v")
	key := object.Key{Name: "k"}
	refused := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) {
		access.Remove([]object.Key{key})
		access.Refuse(ErrDiskFull)
	})}
	var seen string
	behind := &Task{Slot: key.Slot(), Func: funcOf(func(access *Access) { seen = payloadOf(access, key) })}
	<-submit(s, refused, behind)
	if seen != "v" || value(t, s, "k") != "v" {
		t.Errorf("the next txn function has seen %q, and the store has %q", seen, value(t, s, "k"))
	}
}

// TestTxnRemoves checks that a transaction removes keys in all shards, or in none if it is refused.
func TestTxnRemoves(t *testing.T) {
	o := testOptions(t, disktest.New())
	o.Shards = 3
	s := open(t, o)
	defer closeStore(t, s)
	s.SetStandalone(true)
	var all []object.Key
	for i := range 300 {
		all = append(all, object.Key{Name: fmt.Sprint("k", i)})
		put(t, s, all[i].Name, "v")
	}
	for _, refused := range []bool{true, false} {
		tx := transact(t, s, all, func(access *Access) {
			if n := access.Remove(all); n != int64(len(all)) {
				t.Errorf("%d keys were there", n)
			}
			access.Edit(all[7]).Put(cell, []byte("kept"))
			if refused {
				access.Refuse(ErrDiskFull)
			}
		})
		if (tx.Tasks[0].Err != nil) != refused {
			t.Errorf("the transaction ended with %v", tx.Tasks[0].Err)
		}
		for i, key := range all {
			want := map[bool]string{true: "v", false: ""}[refused]
			if i == 7 && !refused {
				want = "kept"
			}
			if got := value(t, s, key.Name); got != want {
				t.Errorf("refused: %v, %s is %q, want %q", refused, key.Name, got, want)
			}
		}
	}
	verifySummaries(t, s)
}

// TestRemovedKeysStayRemoved lets another store join after removals. Merging leaves the keys removed, and keeps later
// writes.
func TestRemovedKeysStayRemoved(t *testing.T) {
	first, second := open(t, testOptions(t, disktest.New())), open(t, testOptions(t, disktest.New()))
	defer closeStore(t, first)
	defer closeStore(t, second)
	first.SetStandalone(true)
	gone, again := object.Key{Name: "gone"}, object.Key{Name: "again"}
	exchange := func() {
		for _, key := range []object.Key{gone, again} {
			for _, way := range [][2]*Store{{first, second}, {second, first}} {
				if o := raw(t, way[0], key); o != nil {
					do(t, way[1], key, func(access *Access) { access.Merge(key, o) })
				}
			}
		}
	}
	put(t, first, gone.Name, "old")
	put(t, first, again.Name, "old")
	do(t, first, gone, func(access *Access) { access.Remove([]object.Key{gone}) })
	do(t, first, again, func(access *Access) { access.Remove([]object.Key{again}) })
	first.SetStandalone(false)
	exchange()
	put(t, first, again.Name, "new")
	exchange()
	for _, s := range []*Store{first, second} {
		if value(t, s, "gone") != "" || value(t, s, "again") != "new" {
			t.Errorf("the keys are %q and %q", value(t, s, "gone"), value(t, s, "again"))
		}
	}
	do(t, first, again, func(access *Access) { access.Remove([]object.Key{again}) })
	if o := raw(t, first, again); o == nil || !o.Tombstone() {
		t.Errorf("a store that is not standalone has %v of a removed key", o)
	}
	exchange()
	if got := value(t, second, "again"); got != "" {
		t.Errorf("the other store has %q", got)
	}
}
