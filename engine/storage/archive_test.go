package storage

import (
	"errors"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// Each snapshot of Pebble keeps a version of every row that changes. A backup must not gain one for each checkpoint.
func TestSlowReaderKeepsFewArchives(t *testing.T) {
	l := newLargeTree(t)
	defer func() { must(t, l.db.Close()) }()
	snapshot, want := l.db.Snapshot(nil), l.sum
	for range 12 {
		must(t, errors.Join(l.prepared(50).Commit(), l.db.Checkpoint()))
	}
	if n := len(l.db.checkpoints.archives); n > 2 {
		t.Errorf("%d archives are open", n)
	}
	if _, got := read(t, snapshot); got != want {
		t.Error("the snapshot has changed")
	}
	must(t, errors.Join(snapshot.Close(), l.db.Checkpoint()))
	if n := len(l.db.checkpoints.archives); n > 0 {
		t.Errorf("%d archives outlive their reader", n)
	}
}

// A tree is ingested at once, so its unsaved pages must fit on the disk, however large the cache is.
func TestLittleSpaceStartsACheckpoint(t *testing.T) {
	l := newLargeTree(t)
	defer func() { must(t, l.db.Close()) }()
	must(t, l.prepared(largeEntries/4).Commit())
	for _, c := range []struct {
		free uint64
		due  bool
	}{{1 << 40, false}, {uint64(l.bytes), true}} {
		disktest.SetUsage(l.fs, 4*c.free, c.free)
		l.db.disk.CheckSpace()
		if lag := l.db.lag(); (lag >= 1) != c.due {
			t.Errorf("with %d bytes free and a tree of %d, the lag is %.2f", c.free, l.bytes, lag)
		}
	}
}
