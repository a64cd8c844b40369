package serial

import "testing"

func TestReadAheadFollowsItsUse(t *testing.T) {
	var r readAhead
	for _, step := range []struct {
		name                 string
		requests, used, want int // used is a percentage
	}{
		{"a few lookups", lookupReadAhead, 0, 1},
		{"a scan", 10, 100, maxReadAhead},
		{"many lookups", 100, 10, lookupReadAhead},
	} {
		for range step.requests {
			r.extra = r.next() - 1
			r.hits = r.extra * step.used / 100
		}
		if r.count != step.want {
			t.Errorf("%s: %d pages, want %d", step.name, r.count, step.want)
		}
	}
}
