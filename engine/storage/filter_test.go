package storage

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

// The cache shrinks under load. Blocks that got no filter then must get one when it has grown again.
func TestFiltersAreBuiltOnceThereIsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 5000
		db := open(t, disktest.New(), 1)
		defer func() { must(t, db.Close()) }()
		keyOf := func(i int) Key { return Objects.Key(object.Key{Name: fmt.Sprint(i)}) }
		absentOnDisk := func() (n int) {
			time.Sleep(time.Minute) // fake time, for checkpoints, eviction and warming
			for i := range keys {
				var value [1][]byte
				if db.GetResident([]Key{keyOf(keys + i)}, value[:], nil); value[0] == nil {
					n++
				}
			}
			return n
		}
		b := db.NewBatch()
		for i := range keys {
			b.Put(new(keyOf(i)), bytes.Repeat([]byte{byte(Live)}, 200), 0, 0)
			must(t, b.Commit())
			db.Throttle()
		}
		small := absentOnDisk()
		db.SetCacheBytes(512 << 10)
		if large := absentOnDisk(); small < keys/2 || large > keys/10 {
			t.Errorf("of %d absent keys, %d need the disk with a small cache, and %d afterwards", keys, small, large)
		}
	})
}

// needDisk returns how many of some numbered keys are neither in memory nor ruled out by a filter.
func needDisk(db *DB, from, to int) (n int) {
	for i := from; i < to; i++ {
		if db.AnyCold([]Key{*numberedKey(i)}) {
			n++
		}
	}
	return n
}

func TestFiltersShrinkWithTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, large, small = 5000, 512 << 10, 32 << 10
		db := open(t, disktest.New(), 1, withCache(large))
		defer func() { must(t, db.Close()) }()
		putNumbered(t, db, 0, keys, 400)
		time.Sleep(time.Minute) // fake time, for a checkpoint and eviction
		db.SetCacheBytes(small)
		time.Sleep(time.Minute) // fake time, for eviction
		if got := db.Resident(); got > small {
			t.Errorf("%d bytes are in a cache of %d", got, small)
		}
		if c, _ := read(t, db); len(c) != keys {
			t.Errorf("%d of %d keys are left", len(c), keys)
		}
		db.SetCacheBytes(large)
		time.Sleep(time.Minute) // fake time, for warming
		if n := needDisk(db, keys, 2*keys); n > keys/10 {
			t.Errorf("%d of %d absent keys need the disk after the cache has grown again", n, keys)
		}
	})
}

func TestFiltersForgetDeletedKeys(t *testing.T) {
	for _, cache := range []int64{512 << 10, 64 << 10} { // the second has no room for all filters
		synctest.Test(t, func(t *testing.T) {
			const keys, left = 5000, 50
			db := open(t, disktest.New(), 1, withCache(cache))
			defer func() { must(t, db.Close()) }()
			putNumbered(t, db, 0, keys, 400)
			time.Sleep(time.Minute) // fake time, for a checkpoint and eviction
			putNumbered(t, db, left, keys, 0)
			time.Sleep(time.Minute) // fake time, for a checkpoint and warming
			if n, bytes := needDisk(db, left, keys), db.Resident(); n > keys/10 || bytes > left*1000 {
				t.Errorf("cache %d: %d deleted keys need the disk, and %d keys take %d bytes", cache, n, left, bytes)
			}
			if c, _ := read(t, db); len(c) != left {
				t.Errorf("cache %d: %d of %d keys are left", cache, len(c), left)
			}
		})
	}
}
