package disk

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// TestStalls: a commit is a stall beyond 20 ms.
func TestStalls(t *testing.T) {
	var s stalls
	for _, took := range []time.Duration{
		time.Millisecond, 50 * time.Millisecond, 20 * time.Millisecond, 21 * time.Millisecond,
	} {
		s.note(took)
	}
	if count, longest := s.count.Load(), time.Duration(s.longest.Load()); count != 2 || longest != 50*time.Millisecond {
		t.Errorf("%d stalls, the longest of %s; want 2 and 50ms", count, longest)
	}
}

// TestLargeWriteAwaitsTheLog: a large write leaves little that a commit would have to wait for at the end of a file.
func TestLargeWriteAwaitsTheLog(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.Sync = SyncNever
	d := open(t, o)
	defer closeDisk(t, d)
	for _, c := range []struct {
		bytes  int
		synced bool
	}{{mostAhead / 2, false}, {mostAhead / 2, true}, {100, false}} {
		b := d.NewBatch()
		if err := errors.Join(b.Set([]byte("row"), make([]byte, c.bytes)), d.ApplyLazily(b), b.Close()); err != nil {
			t.Fatal(err)
		}
		mark := d.SyncMark()
		if d.AwaitFlush(); d.Synced(mark) != c.synced {
			t.Errorf("after %d bytes more the log is synced: %v", c.bytes, !c.synced)
		}
	}
}

// putBehind commits so many bytes of rows that are written behind.
func putBehind(t *testing.T, d *Disk, bytes int) {
	t.Helper()
	value := make([]byte, 4000)
	for n := range bytes / len(value) {
		key, b := object.Key{Name: fmt.Sprint(n)}, d.NewBatch()
		at := row.PlaceOf(key)
		err := errors.Join(b.Set(row.JournalKey(0, 1), nil),
			b.PutObject(at, row.AppendKeyAt(nil, at, key), cache.NewRecord(key, 1, value)))
		if err = errors.Join(err, d.Apply(b), b.Close()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
	}
}

// logBytes is how long the files of the log are together.
func logBytes(t *testing.T, fs vfs.FS) (bytes int64) {
	t.Helper()
	names, err := fs.List("/store")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if info, err := fs.Stat("/store/" + name); err == nil && strings.HasSuffix(name, ".log") {
			bytes += info.Size()
		}
	}
	return bytes
}

// Little of the log is without a sync, however little time passes. So the sync at the end of a file is short.
func TestSyncsTrailTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		o := testOptions(t, fs)
		o.DirtyBytes = 1 << 40
		d := open(t, o)
		defer closeDisk(t, d)
		for range 5 {
			putBehind(t, d, trailBytes*2/3)
			if behind := logBytes(t, fs) - logBytes(t, fs.CrashClone(vfs.CrashCloneCfg{})); behind > trailBytes {
				t.Fatalf("%d bytes of the log are not synced", behind)
			}
		}
	})
}

// More rows are dirty than the memtables hold, and flushes do not end. Commits and their syncs go on while the store
// feeds the tables.
func TestFeedingWaitsForFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var held atomic.Bool
		release := make(chan struct{})
		o := testOptions(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") && held.Load() {
				<-release
			}
			return nil
		})))
		o.DirtyBytes = 1 << 30
		d := open(t, o)
		defer closeDisk(t, d)
		putBehind(t, d, (memTableLimit+1)*memTableBytes)
		held.Store(true)
		time.Sleep(4 * time.Second) // of the bubble's fake clock: the store is idle
		if d.commit.TryLock() {
			d.commit.Unlock()
			put(t, d, "row", "value")
			mark := d.SyncMark()
			time.Sleep(1500 * time.Millisecond) // of the bubble's fake clock
			if !d.Synced(mark) || !d.behind.rows.Some(0, object.Slots) {
				t.Errorf("the commit is synced: %v; rows are dirty: %v; want both",
					d.Synced(mark), d.behind.rows.Some(0, object.Slots))
			}
		} else {
			t.Error("commits have to wait for the flush")
		}
		close(release)
		time.Sleep(10 * time.Second) // of the bubble's fake clock
		if d.behind.rows.Some(0, object.Slots) {
			t.Error("rows are dirty though the flushes have ended")
		}
	})
}
