package storage

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

func TestCompactionsFreeTheSpaceOfDeletedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys, size = 100, 100 << 10
		db := open(t, disktest.New(), 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 64<<20, 16<<20 })
		defer func() { must(t, db.Close()) }()
		value := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value[1:])
		put := func(from, to int, value []byte) {
			synctest.Wait() // a sample that is due at this instant would see only some of the writes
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
		time.Sleep(time.Minute) // fake time
		want("on request", 1, 20)
		put(20, 70, nil)
		want("after most", 2, 70)
	})
}

// A compaction deletes whatever has the key of a gap.
func TestNoRowIsInAGap(t *testing.T) {
	g, rows := generation(7), [][]byte{[]byte(metadataRow), []byte(manifestRow)}
	rows = append(rows, g.pageRow(nil, 1, 0), g.pageRow(nil, 1, math.MaxUint64), g.summaryRow(nil, Groups-1))
	for _, key := range []Key{{}, {Group: Groups - 1, Hash: math.MaxUint64}, Objects.Key(object.Key{Name: "name"})} {
		rows = append(rows, g.recordRow(nil, &key))
	}
	for _, row := range rows {
		for _, bound := range [][]byte{row, row[:min(len(row), prefixLen)], gapAfter(row)} {
			gap := gapAfter(bound)
			_, err := decodeKey(string(gap[prefixLen:]))
			if bytes.Compare(gap, bound) <= 0 || len(gap) == len(row) || (gap[0] == tagRecord && err == nil) {
				t.Errorf("the gap after %x is %x", bound, gap)
			}
		}
	}
}

// On a nearly full disk a compaction splits tables. That must change neither the store, nor a snapshot, nor what is
// recovered when the power fails in between.
func TestSplittingTablesLosesNothing(t *testing.T) { withModels(t, checkSplits) }

func checkSplits(t *testing.T, scattered bool) {
	m := newModel(t, 2, scattered)
	fs := disktest.NewCrashable()
	for round := range testkit.Rounds(6, 100) {
		m.db = open(t, fs, 2)
		check := func(what string, from Scanner, want fingerprint) {
			if _, got := read(t, from); got != want {
				t.Fatalf("round %d: %s has changed", round, what)
			}
		}
		check("the recovered store", m.db, m.sum)
		snapshot, before := m.db.Snapshot(nil), m.sum
		for i := range 200 {
			if m.commit(); i%40 == 39 {
				must(t, m.db.Checkpoint())
			}
		}
		disktest.SetUsage(fs, 64<<10, 4<<10)
		m.db.disk.CheckSpace()
		var crashes []*disktest.Mem
		must(t, m.db.disk.Compact(t.Context(), func(key []byte) []byte {
			crashes = append(crashes, disktest.Crash(fs, 50, m.rng))
			return gapAfter(key)
		}))
		check("the store", m.db, m.sum)
		check("the snapshot", snapshot, before)
		snapshot.Close()
		must(t, m.db.Close())
		fs = crashes[m.rng.IntN(len(crashes))]
	}
}

func TestAFullDiskFreesWhatASnapshotHasKept(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { checkReleased(t, restarts) })
	}
}

func checkReleased(t *testing.T, restarts bool) {
	const keys, size = 100, 50 << 10
	fs, value := disktest.New(), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value[1:])
	disktest.SetFree(fs, 100<<20)
	db := open(t, fs, 1)
	write := func() {
		for i := range keys {
			key, b := Objects.Key(object.Key{Name: fmt.Sprint(i)}), db.NewBatch()
			b.Put(&key, value, 0, 0)
			must(t, b.Commit())
		}
		must(t, db.Checkpoint())
	}
	want := func(copies int64) {
		t.Helper()
		time.Sleep(time.Minute) // fake time
		before := db.Compactions().Count
		time.Sleep(time.Minute) // fake time
		if u := db.disk.Usage(); u.Tables/(keys*size) != copies || db.Compactions().Count != before {
			t.Errorf("restart %v: want %d copies and no further compaction: %+v", restarts, copies, u)
		}
	}
	write()
	snapshot := db.disk.Snapshot()
	write()
	want(2)
	must(t, snapshot.Close())
	if restarts {
		must(t, db.Close())
		db = open(t, fs, 1)
	}
	want(1)
	must(t, db.Close())
}
