package hints

import (
	"math"
	"testing"
	"time"
)

func TestBatchSizer(t *testing.T) {
	const rate = 8 << 20 // 2048 small hints a second
	for _, c := range []struct {
		took time.Duration
		rate int64
		size int
	}{
		{0, rate, minBatch},
		{2 * time.Millisecond, rate, minBatch},
		{20 * time.Millisecond, rate, 81},
		{100 * time.Millisecond, rate, maxBatch},
		{100 * time.Millisecond, rate / 8, 51},
		{time.Hour, math.MaxInt64, maxBatch},
		{time.Millisecond, 0, minBatch},
	} {
		var g batchSizer
		if g.limit() != minBatch {
			t.Fatalf("the first letter holds %d", g.limit())
		}
		if pause := g.observe(c.took, c.rate); pause != c.took || g.limit() != c.size {
			t.Errorf("after %s at %d a second: rests %s, and %d hints; want %d",
				c.took, c.rate, pause, g.limit(), c.size)
		}
	}
}
