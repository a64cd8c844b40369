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
