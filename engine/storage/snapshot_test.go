package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/btree"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

func numberedKey(i int) *Key { return new(Objects.Key(object.Key{Name: fmt.Sprint(i)})) }

// putNumbered gives some keys a value of a size, or deletes them if that is 0. It needs fake time.
func putNumbered(t *testing.T, db *DB, from, to, size int) {
	b, before := db.NewBatch(), Flags(0)
	if size == 0 {
		before = Live
	}
	for i := from; i < to; i++ {
		b.Put(numberedKey(i), bytes.Repeat([]byte{byte(Live)}, size), before, 0)
		must(t, b.Commit())
		db.Throttle()
	}
	synctest.Wait()
}

func withCache(bytes int64) func(*Options) {
	return func(o *Options) { o.CacheBytes, o.CheckpointBytes = bytes, 1<<30 }
}

// A deletion logs a few bytes, however large the value is that a snapshot has to keep.
func TestDeletionsSealASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size, cache = 3000, 10_000, 4 << 20
		db := open(t, disktest.New(), 1, withCache(cache))
		defer func() { must(t, db.Close()) }()
		putNumbered(t, db, 0, keys, size)
		must(t, db.Checkpoint())
		_, want := read(t, db)
		snapshot := db.Snapshot(nil)
		defer func() { must(t, snapshot.Close()) }()

		putNumbered(t, db, 0, keys, 0)
		if kept := snapshot.records.Len() * size; kept > cache {
			t.Errorf("the snapshot keeps %d bytes with a cache of %d", kept, cache)
		}
		if _, got := read(t, snapshot); got != want {
			t.Error("the snapshot has changed")
		}
	})
}

// liveHeap returns the bytes of all reachable objects.
func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestAReaderKeepsLittleOfAClearedStore(t *testing.T) {
	for _, reader := range []string{"snapshot", "sealed snapshot", "tree"} {
		t.Run(reader, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { checkCleared(t, reader) }) })
	}
}

func checkCleared(t *testing.T, reader string) {
	const keys, size = 2000, 4000
	l := newLargeTree(t)
	db := l.db
	defer func() { must(t, db.Close()) }()
	putNumbered(t, db, 0, keys, size)
	must(t, db.Checkpoint())
	putNumbered(t, db, 0, 10, size+1) // these stay unsaved, unless the snapshot is sealed
	l.commitSome()
	_, want := read(t, db)
	entries := l.want[l.key.Name]

	var check func() bool
	if reader == "tree" {
		tree := db.Tree(l.key.Slot(), largeID)
		defer tree.Unpin()
		check = func() bool { return hasEntries(tree, entries) }
	} else {
		snapshot := db.Snapshot(nil)
		defer func() { must(t, snapshot.Close()) }()
		check = func() bool { _, got := read(t, snapshot); return got == want }
	}
	if reader == "sealed snapshot" {
		must(t, db.Checkpoint())
	}
	old, before := db.data.Load(), db.Resident()
	must(t, db.Clear())
	time.Sleep(time.Minute) // fake time, for checkpoints and eviction
	if !check() {
		t.Errorf("the %s has changed", reader)
	}
	if held := old.pool.Resident.Load(); held > before/3 {
		t.Errorf("a %s keeps %d of %d bytes", reader, held, before)
	}
}

// hasEntries reports whether a tree has exactly the entries of a key of the model.
func hasEntries(tree *btree.Tree, want map[string]string) bool {
	want = maps.Clone(want)
	maps.DeleteFunc(want, func(entry, value string) bool { return entry == "" || value == "" })
	got := map[string]string{}
	tree.Ascend("", func(entry string, value []byte) bool {
		got[entry] = string(value)
		return true
	})
	return maps.Equal(got, want)
}

// A snapshot opens each tree that it visits.
func TestAClearedStoreClosesTheTreesOfItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trees, cache = 5000, 1 << 20
		db := open(t, disktest.New(), 1, withCache(cache))
		defer func() { must(t, db.Close()) }()
		for i := range trees {
			b, id, key := db.NewBatch(), IndexTree+1+TreeID(i), numberedKey(i)
			b.EditTree(key.Slot(), id)
			b.Set("entry", []byte("value"))
			b.Put(key, binary.LittleEndian.AppendUint64([]byte{byte(Live | HasTree)}, uint64(id)), 0, 0)
			must(t, b.Commit())
		}
		must(t, db.Checkpoint())
		_, want := read(t, db)
		synctest.Wait()
		old, snapshot := db.data.Load(), db.Snapshot(nil)
		defer func() { must(t, snapshot.Close()) }()
		must(t, db.Clear())
		time.Sleep(time.Minute) // fake time, for checkpoints and eviction
		if _, got := read(t, snapshot); got != want {
			t.Error("the snapshot has changed")
		}
		time.Sleep(time.Minute) // fake time, for eviction
		if held := old.pool.Resident.Load(); held > cache/8 {
			t.Errorf("the snapshot keeps %d bytes with a cache of %d", held, cache)
		}
	})
}

func TestAReaderKeepsOnlyItsTreeOfAClearedStoreInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size = 2000, 4000
		db := open(t, nil, 1)
		defer func() { must(t, db.Close()) }()
		before := liveHeap()
		createTree(t, db, IndexTree+1, 1)
		createTree(t, db, IndexTree+2, keys)
		putNumbered(t, db, 0, keys, size)
		tree := db.Tree(0, IndexTree+1)
		must(t, db.Clear())
		if held := liveHeap() - before; held > keys*size/8 || tree.Len() != 1 {
			t.Errorf("a tree of %d entries keeps %d bytes", tree.Len(), held)
		}
	})
}

func TestADroppedTreeIsEvictedUnderItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLargeTree(t)
		db := l.db
		defer func() { must(t, db.Close()) }()
		l.commitSome()
		must(t, db.Checkpoint())
		must(t, l.prepared(10).Commit())
		tree, b := db.Tree(l.key.Slot(), largeID), db.NewBatch()
		b.DropTree(l.key.Slot(), largeID)
		b.Put(&l.key, nil, Live|HasTree, hashOf(l.key.Name, "", l.want[l.key.Name][""]))
		must(t, b.Commit())
		time.Sleep(time.Minute) // fake time, for a checkpoint

		before := liveHeap()
		db.SetCacheBytes(l.bytes / 8)
		time.Sleep(time.Minute) // fake time, for eviction
		if freed := before - liveHeap(); freed < l.bytes*3/4 {
			t.Errorf("a smaller cache frees %d of the tree's %d bytes", freed, l.bytes)
		}
		if !hasEntries(tree, l.want[l.key.Name]) {
			t.Error("the tree has changed")
		}
		tree.Unpin()
		checkDerived(t, db, nil)
		if open := db.data.Load().openTrees.Load(); open > 0 || db.Resident() > treeBytes {
			t.Errorf("%d trees and %d bytes outlive the reader", open, db.Resident())
		}
	})
}
