package storage

import (
	"fmt"
	"testing"

	"github.com/kindredkv/kindred/engine/disk/disktest"
)

// Random entries of many saved trees change repeatedly. With the small cache, recovery evicts trees that have changes
// waiting.
func TestRecoveryOfManyTrees(t *testing.T) {
	for _, cleared := range []bool{false, true} {
		m, fs := newModel(t, 9, true), disktest.NewCrashable()
		m.db = open(t, fs, 2, func(o *Options) { o.CacheBytes, o.CheckpointBytes = 1<<30, 1<<30 })
		m.changeManyTrees()
		must(t, m.db.Checkpoint())
		m.changeManyTrees()
		if cleared {
			must(t, m.db.Clear())
			m.want, m.sum = content{}, 0
			m.changeManyTrees()
		}
		must(t, m.db.Sync())
		for _, cache := range []int64{64 << 10, 1 << 30} {
			crashed := disktest.Crash(fs, 0, nil)
			for start := range 2 {
				db := open(t, crashed, 2, func(o *Options) { o.CacheBytes = cache })
				c, got := read(t, db)
				if got != m.sum {
					t.Fatalf("cleared %v, cache %d, start %d: the store has changed", cleared, cache, start)
				}
				checkDerived(t, db, c)
				must(t, db.Close())
			}
		}
		must(t, m.db.Close())
	}
}

func (m *model) changeManyTrees() {
	for range 600 {
		b := m.db.NewBatch()
		m.change(&b, fmt.Sprint("tree", m.rng.IntN(100)), true)
		must(m.t, b.Commit())
	}
}
