package storage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/internal/testkit"
)

// indexModel is the keys that IndexTree should have.
type indexModel map[string]bool

func (m indexModel) change(t *testing.T, db *DB, rng *rand.Rand, times int) {
	t.Helper()
	b := db.NewBatch()
	for range times {
		key := fmt.Sprintf("%040d", rng.IntN(20000))
		if b.EditTree(0, IndexTree); m[key] {
			b.Delete(key)
			delete(m, key)
		} else {
			b.Set(key, nil)
			m[key] = true
		}
		must(t, b.Commit())
		db.Throttle()
	}
}

func (m indexModel) check(t *testing.T, db *DB) {
	t.Helper()
	var got []string
	index := db.Index()
	defer index.Unpin()
	index.Ascend("", func(key string, _ []byte) bool {
		got = append(got, key)
		return true
	})
	if !slices.Equal(got, slices.Sorted(maps.Keys(m))) {
		t.Fatalf("the index has other entries: %d, want %d", len(got), len(m))
	}
}

func TestIndexHasAllCommits(t *testing.T) {
	rng, m, fs := rand.New(rand.NewPCG(testkit.Seed, 3)), indexModel{}, disktest.NewCrashable()
	for range 30 {
		db := open(t, fs, []int{1, 3, MaxPartitions}[rng.IntN(3)], func(o *Options) {
			o.CacheBytes, o.CheckpointBytes = 64<<10<<rng.IntN(12), 64<<10<<rng.IntN(8)
		})
		m.change(t, db, rng, rng.IntN(100))
		m.check(t, db)
		m.change(t, db, rng, rng.IntN(2000))
		if rng.IntN(8) == 0 {
			must(t, db.Clear())
			clear(m)
		}
		m.change(t, db, rng, rng.IntN(2000))
		must(t, db.Sync())
		fs = disktest.Crash(fs, 0, nil)
		must(t, db.Close())
	}
}

// A commit may come between a checkpoint's first merge and its position in the log.
func TestCheckpointSavesBufferedChanges(t *testing.T) {
	m, fs := indexModel{}, disktest.NewCrashable()
	db := open(t, fs, 2)
	m.change(t, db, rand.New(rand.NewPCG(1, 1)), 10)
	must(t, db.beginCheckpoint().write())
	recovered := open(t, disktest.Crash(fs, 0, nil), 2)
	m.check(t, recovered)
	must(t, recovered.Close())
	must(t, db.Close())
}

// Nothing merges in the background before Open returns.
func TestIndexBacklog(t *testing.T) {
	rng, m, fs := rand.New(rand.NewPCG(1, 1)), indexModel{}, disktest.NewCrashable()
	db := open(t, fs, 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
	m.change(t, db, rng, 20000)
	must(t, db.Sync())
	o, logged := db.options, db.data.Load().index.added.Load()
	o.FS = disktest.Crash(fs, 0, nil)
	must(t, db.Close())

	db, err := Open(o, func(db *DB) error {
		c := &db.data.Load().index
		if m.change(t, db, rng, 100); c.merged.Load() > 0 {
			t.Error("recovery or the first writes have waited for the index")
		}
		if m.change(t, db, rng, 20000); c.backlog() > logged+maxBacklog {
			t.Errorf("the backlog has grown from %d to %d bytes", logged, c.backlog())
		}
		db.Index().Unpin()
		if m.change(t, db, rng, 20000); c.backlog() > maxBacklog {
			t.Errorf("a backlog of %d bytes after it was merged", c.backlog())
		}
		return nil
	})
	must(t, err)
	m.check(t, db)
	must(t, db.Close())
}
