package storage

import (
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/internal/testkit"
)

// One read fails during recovery, a checkpoint or a compaction. The store may stop, but is not taken for damaged, which
// would have its files set aside. The next start finds all data.
func TestAReadErrorLosesNothing(t *testing.T) { withModels(t, checkReadErrors) }

func checkReadErrors(t *testing.T, scattered bool) {
	m, fs := newModel(t, 2, scattered), disktest.NewCrashable()
	m.db = open(t, fs, 2)
	for range 200 {
		m.commit()
		m.db.Throttle()
	}
	must(t, m.db.Sync())
	crashed := disktest.Crash(fs, 0, nil)
	must(t, m.db.Close())

	for n := int32(1); ; n += 1 + m.rng.Int32N(int32(testkit.Rounds(12, 1))) {
		fs := disktest.Crash(crashed, 0, nil)
		if !runWithReadError(t, fs, n) {
			return
		}
		db := open(t, disktest.Crash(fs, 100, rand.New(rand.NewPCG(1, 1))), 2)
		if _, got := read(t, db); got != m.sum {
			t.Errorf("the data has changed after read %d failed", n)
		}
		must(t, db.Close())
	}
}

// runWithReadError opens, saves and compacts a store whose nth read fails. It reports whether there are so many.
func runWithReadError(t *testing.T, fs disk.FS, n int32) bool {
	var reads atomic.Int32
	intact := func(err error) {
		if errors.Is(err, disk.ErrBroken) {
			t.Errorf("read %d: %v", n, err)
		}
	}
	o := testOptions(t, disktest.Refusing(fs, func(op disktest.Op) error {
		if disktest.Reads(op) && reads.Add(1) == n {
			return syscall.EIO
		}
		return nil
	}), 2)
	o.Fatal, o.BlockCacheLimit = intact, 1
	db, err := Open(o, func(*DB) error { return nil })
	if err == nil {
		err = errors.Join(db.Checkpoint(), db.disk.Compact(t.Context(), gapAfter), db.Close())
	}
	intact(err)
	return reads.Load() >= n
}
