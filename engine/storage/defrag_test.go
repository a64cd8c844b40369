package storage

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/disk/disktest"
	"github.com/kindredkv/kindred/internal/defrag"
	"github.com/kindredkv/kindred/internal/testkit"
)

// Buffers move while trees are changed, dropped, moved, saved and evicted.
func TestDefragmentingKeepsTheContent(t *testing.T) {
	for _, fs := range []disk.FS{nil, disktest.New()} {
		m := &model{t: t, rng: rand.New(rand.NewPCG(testkit.Seed, 2)), want: content{}, lastTree: IndexTree}
		m.db = open(t, fs, 2, func(o *Options) { o.CacheBytes = 1 << 20 })
		moved := 0
		for round := range testkit.Rounds(30, 500) {
			runtime.GC()
			var pass sync.WaitGroup
			pass.Go(func() { moved += defrag.Run(1<<20, m.db.Defragment) })
			for range 50 {
				m.commit()
				m.db.Throttle()
			}
			_, got := read(t, m.db)
			if pass.Wait(); got != m.sum {
				t.Fatalf("round %d: the content has changed", round)
			}
		}
		if moved == 0 {
			t.Error("nothing was moved")
		}
		must(t, m.db.Close())
	}
}
