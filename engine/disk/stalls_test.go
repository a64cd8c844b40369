package disk

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestStalls: a commit is a stall beyond 20 ms.
func TestStalls(t *testing.T) {
	var s stalls
	for _, took := range []time.Duration{time.Millisecond, 50 * time.Millisecond, 20 * time.Millisecond, 21 * time.Millisecond} {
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
