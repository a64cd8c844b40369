package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

func TestCompactionsFreeTheSpaceOfDeletedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size = 100, 100 << 10
		db := open(t, disktest.New(), 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 64<<20, 16<<20 })
		defer func() { must(t, db.Close()) }()
		value := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value[1:])
		put := func(from, to int, value []byte) {
			for i := from; i < to; i++ {
				key, b := Objects.Key(object.Key{Name: fmt.Sprint(i)}), db.NewBatch()
				b.Put(&key, value, 0, 0)
				must(t, b.Commit())
				db.Throttle()
			}
			time.Sleep(time.Minute) // fake time
		}
		put(0, keys, value)
		full := db.disk.Stats().Bytes
		want := func(when string, compactions uint64, freedKeys int64) {
			t.Helper()
			c, freed := db.Compactions(), (full-db.disk.Stats().Bytes+size/2)/size
			if c.Count != compactions || !c.Began.IsZero() || c.Failed || freed != freedKeys {
				t.Errorf("%s: %+v, and the space of %d keys is free", when, c, freed)
			}
		}

		put(0, 20, nil)
		want("after a few deletions", 0, 0)
		db.Compact()
		time.Sleep(time.Minute)
		want("on request", 1, 20)
		put(20, 70, nil)
		want("after most", 2, 70)
	})
}
