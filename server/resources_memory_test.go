package server

import (
	"testing"

	"github.com/kindredkv/kindred/server/config"
	"github.com/kindredkv/kindred/server/heap"
)

func TestTheCacheYieldsToOtherMemory(t *testing.T) {
	c := &config.Config{MaxMemory: 256 << 20}
	for _, step := range []struct{ blocks, other, want int64 }{
		{64, -39, 138}, {64, 0, 138}, {64, 29, 109}, {64, 30, 108}, {64, 791, 69},
		{8, 0, 194}, {8, 30, 164}, {8, 791, 97},
	} {
		usual := heapOverhead(c)
		if blocksOnHeap {
			usual += step.blocks << 20
		}
		if got := cacheBeside(c, step.blocks<<20, usual+step.other<<20) >> 20; got != step.want {
			t.Errorf("%+v MiB: got %d", step, got)
		}
	}
}

func TestTheDefaultBacklogFitsMaxmemory(t *testing.T) {
	for _, c := range []struct{ maxmemory, configured, want int64 }{
		{0, 32, 32}, {1024, 32, 32}, {64, 32, 4}, {64, 20, 20}, {64, 0, 0},
	} {
		got := backlogBytes(&config.Config{MaxMemory: c.maxmemory << 20, ReplBacklogSize: c.configured << 20})
		if got != c.want<<20 {
			t.Errorf("%+v MiB: got %d bytes", c, got)
		}
	}
}

func TestAnEvictingStoreYieldsToOtherMemory(t *testing.T) {
	bound, yielded := boundOf(&config.Config{MaxMemory: 256 << 20, MaxMemoryPolicy: "allkeys-lru"}), int64(0)
	for _, step := range []struct {
		name        string
		samples     int
		other, want int64 // MiB
	}{
		{"idle", 100, 16, 0},
		{"a short peak", 3, 500, 3},
		{"request ids under load", 100, 37, 20},
		{"huge buffers", 100, 500, 58},
		{"idle again", 100, 16, 0},
	} {
		for range step.samples {
			yielded = bound.yield(yielded, step.other<<20, 0)
		}
		if yielded>>20 != step.want {
			t.Errorf("%s: %d MiB, want %d", step.name, yielded>>20, step.want)
		}
	}
	if got := bound.yield(0, 500<<20, -bound.slack/2); got != minYieldStep {
		t.Errorf("while writers wait for eviction, the store yields %d bytes at once", got)
	}
	for _, c := range []config.Config{
		{MaxMemory: 256 << 20, MaxMemoryPolicy: "noeviction"},
		{MaxMemoryPolicy: "allkeys-lru"},
		{MaxMemory: 256 << 20, MaxMemoryPolicy: "allkeys-lru", Dir: "data"},
	} {
		if got := boundOf(&c).yield(20<<20, 500<<20, 0); got != 0 {
			t.Errorf("maxmemory %d, %s, dir %q: yields %d bytes", c.MaxMemory, c.MaxMemoryPolicy, c.Dir, got)
		}
	}
}

func TestTheHeapOfAFullCacheFitsMaxmemory(t *testing.T) {
	for _, megabytes := range []int64{200, 256, 512, 1024, 4096, 65536} {
		c := &config.Config{MaxMemory: megabytes << 20}
		live := dataBytes(c) + idleOther + dataBytes(c)/usageShare
		if got := heap.LimitFor(heapLimit(c, 0), live) + executableBytes; got > c.MaxMemory*11/10+40<<20 {
			t.Errorf("%d MiB for maxmemory %d", got>>20, megabytes)
		}
	}
}

func TestTheHeapOfAStoreOnDiskFitsMaxmemory(t *testing.T) {
	for _, megabytes := range []int64{32, 64, 128, 256, 1024, 65536} {
		c := &config.Config{MaxMemory: megabytes << 20, Dir: "data"}
		for _, blocks := range []int64{blockCacheLimit(c) / 8, blockCacheLimit(c)} {
			other, outside := idleOther+blocks, int64(0)
			if !blocksOnHeap {
				other, outside = idleOther, blocks
			}
			live := cacheBeside(c, blocks, other) + other
			got := heap.LimitFor(heapLimit(c, blocks), live) + outside + executableBytes
			if got > c.MaxMemory*11/10+40<<20 {
				t.Errorf("%d MiB for maxmemory %d, with %d MiB of blocks", got>>20, megabytes, blocks>>20)
			}
		}
	}
}

func TestTheDefaultCacheYieldsToOtherMemory(t *testing.T) {
	for other, want := range map[int64]int64{50: 400, 300: 330, 900: 200} {
		if got := defaultCacheBeside(1200, other); got != want {
			t.Errorf("beside %d of 1200: %d, want %d", other, got, want)
		}
	}
}
