package server

import (
	"testing"

	"github.com/kindredkv/kindred/server/config"
)

func TestHeadroomOfTheCollector(t *testing.T) {
	for _, c := range []struct {
		name       string
		live, data int64 // MiB
		percent    int
	}{
		{"before the first collection", 0, 0, 400},
		{"a small store", 64, 60, 50},
		{"a large store", 12_000, 12_000, 8},
		{"a store that has grown since the last collection", 1200, 1300, 8},
		{"many clients and no data", 500, 0, 100},
	} {
		if got := gcPercent(c.live<<20, c.data<<20); got != c.percent {
			t.Errorf("%s: %d %%, want %d", c.name, got, c.percent)
		}
	}
}

func TestTheLimitYieldsToFragmentation(t *testing.T) {
	for _, c := range []struct {
		name              string
		used              int64 // MiB, of which 40 are live
		allocated, cycles uint64
		floor, want       int64
	}{
		{"collections free enough", 80, 100, 12, 0, 0},
		{"a periodic collection while idle", 80, 0, 1, 0, 0},
		{"collections free nothing", 160, 1, 25, 0, 170},
		{"idle afterwards", 160, 0, 0, 170, 170},
		{"little headroom", 160, 50, 10, 170, 170},
		{"the gaps are being reused", 160, 200, 10, 170, 165},
		{"the memory was returned", 48, 0, 0, 170, 54},
	} {
		now := heapStats{live: 40 << 20, used: c.used << 20, allocated: c.allocated << 20, cycles: c.cycles}
		if got := now.floor(heapStats{}, c.floor<<20) >> 20; got != c.want {
			t.Errorf("%s: %d MiB, want %d", c.name, got, c.want)
		}
	}
}

func TestTheCacheYieldsToOtherMemory(t *testing.T) {
	c := &config.Config{MaxMemory: 256 << 20}
	usual := int64(heapOverhead)
	if blocksOnHeap {
		usual += 72 << 20
	}
	var rest remainder
	for _, step := range []struct {
		name             string
		live, data, want int64 // MiB; live is without the usual overhead
	}{
		{"only data", 138, 138, 138},
		{"a backlog has filled", 168, 138, 108},
		{"evicted, but not yet collected", 168, 108, 108},
		{"a collection that began before the eviction", 167, 108, 109},
		{"the next collection", 139, 109, 108},
		{"a huge value", 900, 108, 69},
		{"only data again", 69, 69, 138},
	} {
		if got := cacheBeside(c, rest.observe(usual+step.live<<20, step.data<<20)) >> 20; got != step.want {
			t.Errorf("%s: %d MiB, want %d", step.name, got, step.want)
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
	const executable = 30 << 20
	for _, megabytes := range []int64{200, 256, 512, 1024, 4096, 65536} {
		c := &config.Config{MaxMemory: megabytes << 20}
		live := dataBytes(c) + idleOther + dataBytes(c)/usageShare
		if got := limitFor(heapLimit(c), live) + executable; got > c.MaxMemory*11/10+40<<20 {
			t.Errorf("%d MiB for maxmemory %d", got>>20, megabytes)
		}
	}
}

func TestWhenMemoryIsReturned(t *testing.T) {
	for _, c := range []struct {
		name                string
		used, gaps, residue int64 // MiB, besides 320 that are live, under a limit of 400
		allocated           uint64
		idle, want          bool
	}{
		{"garbage after a load", 350, 0, 0, 100, true, true},
		{"garbage during a load", 350, 0, 0, 100, false, false},
		{"gaps that the load fills again", 360, 30, 0, 100, false, false},
		{"more gaps than that", 395, 70, 0, 100, false, true},
		{"gaps above the limit", 410, 30, 0, 100, false, true},
		{"gaps while idle", 350, 30, 0, 0, true, true},
		{"gaps that cannot be closed", 410, 80, 75, 0, true, false},
	} {
		now := heapStats{live: 320 << 20, used: c.used << 20, gaps: c.gaps << 20, allocated: c.allocated << 20}
		if got := (&heapRelease{residue: c.residue << 20}).observe(now, c.idle, 400<<20); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
