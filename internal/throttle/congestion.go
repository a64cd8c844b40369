package throttle

import (
	"math"
	"time"
)

// congestion adapts the size of a Window to the latency of its work, like delay-based congestion control.
//
// Work that ends within the target delay enlarges the window, and other work shrinks it by as much. So the median
// latency follows the target, and a minority of stuck work holds back nothing. The target rises as the window shrinks,
// so that windows which share a bottleneck converge to the same size.
type congestion struct {
	target time.Duration // at the full size; 0 if the size is fixed
	share  float64       // of the limit
}

// A window starts at initialShare, because a burst is admitted before any of its work has ended.
const minShare, initialShare = 1.0 / 32, 1.0 / 4

func newCongestion(target time.Duration) congestion {
	if target == 0 {
		return congestion{share: 1}
	}
	return congestion{target, initialShare}
}

func (c *congestion) size(limit int) int { return max(1, int(c.share*float64(limit))) }

// observe records the latency of work that had to wait. A window's worth of it changes the size by half at most.
func (c *congestion) observe(latency time.Duration, cost, limit int) {
	if c.target == 0 {
		return
	}
	step := min(float64(cost)/float64(limit), c.share) / 2
	if float64(latency) > float64(c.target)/math.Sqrt(c.share) {
		step = -step
	}
	c.share = min(max(c.share+step, minShare), 1)
}

// relax forgets a size that work with this peak has not needed. Later work may be slower, or faster.
func (c *congestion) relax(peak, limit int) {
	c.share = max(newCongestion(c.target).share, min(c.share, 2*float64(peak)/float64(limit)))
}

func (c *congestion) relaxed() bool { return *c == newCongestion(c.target) }
