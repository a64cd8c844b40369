package storage

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
)

func TestCheckpointAfterTheLastWrite(t *testing.T) {
	for _, c := range []struct{ bytes, readsPerSecond, seconds int }{
		{idleBytes, 0, 1}, {idleBytes, 10, 1}, {idleBytes, 5000, idleSeconds}, {100, 0, idleSeconds},
	} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t, disktest.New(), 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 64<<20, 64<<20 })
			defer func() { must(t, db.Close()) }()
			time.Sleep(time.Minute) // fake time
			key, b := Objects.Key(object.Key{Name: "k"}), db.NewBatch()
			b.Put(&key, make([]byte, c.bytes), 0, 0)
			must(t, b.Commit())
			db.Throttle()

			time.Sleep(time.Second / 2) // fake time
			seconds := 0
			for ; db.log.End() != db.checkpoints.position() && seconds < 60; seconds++ {
				for range c.readsPerSecond {
					_, err := db.Get(&key, nil)
					must(t, err)
				}
				time.Sleep(time.Second) // fake time
			}
			if seconds != c.seconds {
				t.Errorf("%+v: saved after %d s", c, seconds)
			}
		})
	}
}

// Short entries of trees take long to replay for the log that they fill.
func TestManyEntriesStartACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 1000
		db := open(t, disktest.New(), 1, func(o *Options) {
			o.CacheBytes, o.CheckpointBytes = 64<<20, limit*entryLogBytes
		})
		defer func() { must(t, db.Close()) }()
		synctest.Wait()
		start, b, entries := db.checkpoints.position(), db.NewBatch(), 0
		for ; db.checkpoints.position() == start; entries++ {
			b.EditTree(0, IndexTree+1)
			b.Set(fmt.Sprint(entries), nil)
			must(t, b.Commit())
			db.Throttle()
			synctest.Wait()
		}
		if entries != limit {
			t.Errorf("a checkpoint after %d entries, want %d", entries, limit)
		}
	})
}

func TestRareWritesCauseFewCheckpoints(t *testing.T) {
	for pause, want := range map[time.Duration]int64{15 * time.Second: smallBurst + 4, 3 * time.Second: 4} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t, disktest.New(), 1, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 64<<20, 64<<20 })
			defer func() { must(t, db.Close()) }()
			key, b, before := Objects.Key(object.Key{Name: "k"}), db.NewBatch(), db.disk.Usage().Ingestions
			for range (4*smallInterval + time.Minute) / pause {
				b.Put(&key, make([]byte, 10), 0, 0)
				must(t, b.Commit())
				db.Throttle()
				time.Sleep(pause) // fake time
			}
			if got := db.disk.Usage().Ingestions - before; got != want {
				t.Errorf("a write every %v: %d checkpoints, want %d", pause, got, want)
			}
			time.Sleep(smallInterval) // fake time
			if db.Unsaved() > 0 {
				t.Errorf("a write every %v: the last one is never saved", pause)
			}
		})
	}
}
