package btree

import (
	"maps"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"

	"github.com/kindredkv/kindred/internal/defrag"
)

func TestDefragmentingChangesNoVersion(t *testing.T) {
	rng, pool := rand.New(rand.NewPCG(1, 2)), &Pool{}
	f, want := pool.Open(1), map[string]string{}
	pool.Admit = func() bool { return true }
	write := func() {
		w := f.Writable()
		for range 200 {
			key := coldKey(rng.IntN(20_000))
			want[key] += key
			w.Set(key, []byte(want[key]))
		}
		f.Commit(w)
	}
	for range 200 {
		write()
	}
	runtime.GC()

	pinned := version{f.Pin(), maps.Clone(want)}
	var reader sync.WaitGroup
	reader.Go(func() { pinned.check(t, rand.New(rand.NewPCG(3, 4))) })
	moved := defrag.Run(8<<20, func(pass *defrag.Pass) {
		for rank := f.Defragment(pass, 0, 100); rank > 0; rank = f.Defragment(pass, rank, 100) {
			write()
		}
	})
	reader.Wait()
	pinned.check(t, rng)
	version{f.Pin(), want}.check(t, rng)
	if _, size := measure(f.current.root); moved == 0 || size != pool.Resident.Load() {
		t.Errorf("%d buffers moved; %d bytes are resident, %d accounted for", moved, size, pool.Resident.Load())
	}
}
