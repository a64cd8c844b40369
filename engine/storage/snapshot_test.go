package storage

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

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
