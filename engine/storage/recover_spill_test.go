package storage

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// A store with a large cache crashes. It recovers with a small one, and the power fails again meanwhile.
func TestRecoveryWithLessMemory(t *testing.T) { withModels(t, checkSpills) }

func checkSpills(t *testing.T, scattered bool) {
	m := newModel(t, 3, scattered)
	fs := disktest.NewCrashable()
	for round := range testkit.Rounds(2, 100) {
		fs = m.crashWithLongLog(fs)
		for range 2 {
			db, crashed := recoverAndCrash(t, fs, m.rng)
			c, got := read(t, db)
			if got != m.sum {
				t.Fatalf("round %d: the store has changed", round)
			}
			checkDerived(t, db, c)
			must(t, db.Close())
			fs = crashed
		}
	}
}

func (m *model) crashWithLongLog(fs *disktest.Mem) *disktest.Mem {
	m.db = open(m.t, fs, 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
	for range 400 {
		m.commit()
		must(m.t, m.db.Sync())
	}
	fs = disktest.Crash(fs, 0, nil)
	must(m.t, m.db.Close())
	return fs
}

func TestRecoveryWithoutSpaceToSpill(t *testing.T) {
	m := newModel(t, 4, false)
	fs := m.crashWithLongLog(disktest.NewCrashable())
	disktest.SetUsage(fs, 64<<10, 0)
	db := open(t, fs, 2)
	if _, got := read(t, db); got != m.sum {
		t.Error("the store has changed")
	}
	must(t, db.Close())
}

// recoverAndCrash opens a store, and also returns its disk as of a random write during that.
func recoverAndCrash(t *testing.T, fs *disktest.Mem, rng *rand.Rand) (*DB, *disktest.Mem) {
	var mu sync.Mutex
	writes, opened, crashed := 0, false, fs
	db := open(t, disktest.Refusing(fs, func(op disktest.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if disktest.Writes(op) && !opened {
			if writes++; rng.IntN(writes) == 0 {
				crashed = disktest.Crash(fs, 50, rng)
			}
		}
		return nil
	}), 2)
	mu.Lock()
	defer mu.Unlock()
	opened = true
	return db, crashed
}

func TestRecoveryStaysWithinTheCache(t *testing.T) {
	const cache, size = 4 << 20, 10 << 10
	fs := disktest.NewCrashable()
	db := open(t, fs, 1, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
	for i := range 4 * cache / size {
		key, b := Objects.Key(object.Key{Name: fmt.Sprint("{a}", i)}), db.NewBatch()
		b.Put(&key, make([]byte, size), 0, 0)
		must(t, b.Commit())
	}
	must(t, db.Sync())
	o := db.options
	o.FS, o.CacheBytes = disktest.Crash(fs, 0, nil), cache
	must(t, db.Close())

	db, err := Open(o, func(db *DB) error {
		if got := db.Resident(); got > cache*5/4 {
			t.Errorf("%d bytes are in memory", got)
		}
		return nil
	})
	must(t, err)
	must(t, db.Close())
}
