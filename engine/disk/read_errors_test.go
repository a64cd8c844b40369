package disk

import (
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func rowsOf(t *testing.T, r Reader) map[string]string {
	t.Helper()
	rows := map[string]string{}
	for _, key := range keys(t, r) {
		rows[key] = value(t, r, key)
	}
	return rows
}

// overwrite changes some rows in every way that an Ingest has.
func overwrite(t *testing.T, d *Disk, round int) {
	t.Helper()
	in, text := d.NewIngest(), []byte(strings.Repeat(fmt.Sprint(round), 2000))
	in.DeleteRange(fmt.Appendf(nil, "a%d", round-1), fmt.Appendf(nil, "a%d", round))
	in.Set(fmt.Appendf(nil, "a%d", round), text)
	in.Set(fmt.Appendf(nil, "b%d", round), text)
	in.Extend([]byte("c"), text)
	in.Delete(fmt.Appendf(nil, "d%d", round-1))
	in.Set(fmt.Appendf(nil, "d%d", round), text)
	in.Set([]byte("e"), text)
	check(t, in.Commit())
}

// failingReads returns a store whose reads from tables fail whenever fail returns true. It caches no blocks.
func failingReads(t *testing.T, fail func() bool) *Disk {
	t.Helper()
	o := testOptions(t, inject(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") && fail() {
			return syscall.EIO
		}
		return nil
	}))
	o.BlockCacheLimit = 1
	return open(t, o)
}

// Each read of a compaction fails in turn. No row changes, not in a snapshot either, and the store keeps running.
func TestACompactionThatCannotReadLosesNothing(t *testing.T) { synctest.Test(t, failEachRead) }

func failEachRead(t *testing.T) {
	for n, failed := int32(1), true; failed; n++ {
		var left atomic.Int32
		d := failingReads(t, func() bool { return left.Add(-1) == 0 })
		compact := func() error {
			defer synctest.Wait() // for Pebble to load the statistics of new tables
			return d.db.Compact(t.Context(), []byte("a"), []byte("z"), false)
		}
		overwrite(t, d, 1)
		overwrite(t, d, 2)
		snapshot := d.Snapshot()
		overwrite(t, d, 3)
		check(t, compact())
		overwrite(t, d, 4)
		overwrite(t, d, 5)
		old, current := rowsOf(t, snapshot), rowsOf(t, d)
		synctest.Wait()
		left.Store(n)
		err := compact()
		if failed = left.Swap(0) <= 0; !failed && (err != nil || n < 10) {
			t.Errorf("a compaction with %d reads: %v", n-1, err)
		}
		if !maps.Equal(old, rowsOf(t, snapshot)) || !maps.Equal(current, rowsOf(t, d)) {
			t.Errorf("rows have changed after read %d failed", n)
		}
		check(t, snapshot.Close())
		closeDisk(t, d)
	}
}

func TestACompactionThatCannotReadPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const failures = 10
		var left atomic.Int32
		d := failingReads(t, func() bool { return left.Add(-1) >= 0 })
		defer closeDisk(t, d)
		overwrite(t, d, 1)
		overwrite(t, d, 2)
		synctest.Wait()
		left.Store(failures)
		began := time.Now()
		for d.db.Compact(t.Context(), []byte("a"), []byte("z"), false) != nil {
			synctest.Wait()
		}
		if took := time.Since(began); took != (failures-1)*compactionPause {
			t.Errorf("%d failed attempts took %v of fake time", failures, took)
		}
	})
}
