package heap

import "testing"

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
		now := stats{live: 40 << 20, used: c.used << 20, allocated: c.allocated << 20, cycles: c.cycles}
		if got := now.floor(stats{}, c.floor<<20) >> 20; got != c.want {
			t.Errorf("%s: %d MiB, want %d", c.name, got, c.want)
		}
	}
}

func TestTheRemainderIgnoresEvictedData(t *testing.T) {
	var rest remainder
	for _, step := range []struct {
		name             string
		live, data, want int64
	}{
		{"only data", 138, 138, 0},
		{"a backlog has filled", 168, 138, 30},
		{"evicted, but not yet collected", 168, 108, 30},
		{"a collection that began before the eviction", 167, 108, 29},
		{"the next collection", 139, 109, 30},
		{"a huge value", 900, 108, 791},
		{"only data again", 69, 69, -39},
	} {
		if got := rest.observe(step.live, step.data); got != step.want {
			t.Errorf("%s: %d, want %d", step.name, got, step.want)
		}
	}
}
