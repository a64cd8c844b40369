package defrag

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
)

func gaps() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse - m.HeapAlloc)
}

func content(i, size int) []byte { return bytes.Repeat([]byte{byte(i)}, size) }

// This also checks what the package assumes of the allocator, for each of its sizes.
func TestPassesCloseTheGaps(t *testing.T) {
	const total = 16 << 20
	rng := rand.New(rand.NewPCG(1, 2))
	for size := 256; size <= maxShared; size++ {
		size = cap(slices.Grow([]byte(nil), size))
		usual, buffers := gaps(), make([][]byte, total/size)
		for i := range buffers {
			buffers[i] = content(i, size)
		}
		walk := func(p *Pass) {
			for i := range buffers {
				buffers[i], _ = Visit(p, buffers[i])
			}
		}
		if moved := Run(total, walk); moved > len(buffers)/50 {
			t.Errorf("size %d: %d of %d dense buffers were moved", size, moved, len(buffers))
		}

		for _, i := range rng.Perm(len(buffers))[len(buffers)/3:] {
			buffers[i] = nil
		}
		for pass := 0; gaps()-usual > total/16; pass++ {
			if Run(total/4, walk); pass == 5 {
				t.Fatalf("size %d: %d bytes of gaps remain", size, gaps()-usual)
			}
		}
		for i, b := range buffers {
			if b != nil && (cap(b) != size || !bytes.Equal(b, content(i, size))) {
				t.Fatalf("size %d: buffer %d has changed", size, i)
			}
		}
	}
}
