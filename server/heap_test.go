package server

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
