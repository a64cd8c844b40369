package storage

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

func createTree(t *testing.T, db *DB, id TreeID, pages int) {
	b := db.NewBatch()
	b.CreateTree(0, id)
	b.AdoptTree(0, id)
	b.EditTree(0, id)
	b.Set("", nil)
	for i := 1; i < pages; i++ {
		b.Set(fmt.Sprint(i), make([]byte, 4000))
	}
	must(t, b.Commit())
}

func dropTree(t *testing.T, db *DB, id TreeID) {
	b := db.NewBatch()
	b.DropTree(0, id)
	must(t, b.Commit())
}

func TestDroppedTreesLeaveNoRows(t *testing.T) {
	for _, pages := range []int{1, 3, minRangePages, minRangePages + 1} {
		for _, cold := range []bool{false, true} {
			fs := disktest.New()
			db := open(t, fs, 1)
			createTree(t, db, IndexTree+1, pages)
			must(t, db.Checkpoint())
			if cold {
				must(t, db.Close())
				db = open(t, fs, 1)
			}
			dropTree(t, db, IndexTree+1)
			checkDerived(t, db, nil)
			must(t, db.Close())
		}
	}
}

func TestManyDroppedTreesBurdenNeitherReadsNorMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trees, kept = 10_000, 5000
		db := open(t, disktest.New(), 1, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 8<<20, 64<<20 })
		defer func() { must(t, db.Close()) }()
		for id := IndexTree + 1; id < trees; id++ {
			createTree(t, db, id, 1)
		}
		must(t, db.Checkpoint())
		for id := IndexTree + 1; id < trees; id++ {
			if id != kept {
				dropTree(t, db, id)
			}
		}
		if lag := db.lag(); lag < 1 {
			t.Errorf("they hold half of the cache's size, but the lag of checkpoints is %.2f", lag)
		}
		must(t, db.Checkpoint())

		rows, err := db.disk.Iterate(nil)
		must(t, err)
		found := rows.SeekGE(db.data.Load().pageRow(nil, kept, 0))
		if read := rows.Stats().InternalStats.BlockBytes; !found || read > 64<<10 {
			t.Errorf("a seek has loaded %d bytes; found: %v", read, found)
		}
		must(t, rows.Close())
	})
}
