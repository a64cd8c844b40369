package storage

import (
	"errors"
	"maps"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// Each snapshot of Pebble keeps a version of every row that changes. A backup must not gain one for each checkpoint.
func TestSlowReaderKeepsFewArchives(t *testing.T) {
	t.Run("alone", func(t *testing.T) { checkArchives(t, false) })
	t.Run("with short readers", func(t *testing.T) { checkArchives(t, true) })
}

func checkArchives(t *testing.T, shortReaders bool) {
	l := newLargeTree(t)
	defer func() { must(t, l.db.Close()) }()
	snapshot, want := l.db.Snapshot(nil), l.sum
	for range 12 {
		if !shortReaders {
			must(t, errors.Join(l.prepared(50).Commit(), l.db.Checkpoint()))
			continue
		}
		short, entries := l.db.Tree(l.key.Slot(), largeID), maps.Clone(l.want[l.key.Name])
		must(t, errors.Join(l.prepared(50).Commit(), l.db.Checkpoint()))
		if !hasEntries(short, entries) {
			t.Error("a short reader's tree has changed")
		}
		short.Unpin()
	}
	if shortReaders {
		must(t, l.db.Checkpoint()) // closes the archive of the last one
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
