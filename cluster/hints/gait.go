package hints

import (
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

// replayDutyCycle has a replay work for half of the time at most.
var replayDutyCycle = throttle.DutyCycle{RestRatio: 1}

// gait is how a replay goes, so that clients notice little of it: in letters as small as its rate allows, for what else the
// owner is asked for waits behind a whole letter; and resting as long as each letter took, so that it never works for more
// than half of the time. Letters take longer where clients keep the nodes busy, and so do the rests.
type gait struct{ size int }

// letter is how many hints the next letter may hold.
func (g *gait) letter() int { return max(g.size, fewAtOnce) }

// took notes how long the last letter took, up to when its hints were struck off, and returns how long to rest. rate is in
// bytes a second. The next letter holds what the rate asks for while one is sent and rested from.
func (g *gait) took(d time.Duration, rate int64) (rest time.Duration) {
	rest = replayDutyCycle.RestAfter(d)
	due := (d + rest).Seconds() * float64(rate) / leastCost
	g.size = int(min(max(due, fewAtOnce), atOnce))
	return rest
}
