package hints

import (
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

// replayDutyCycle limits a replay to half of the time.
var replayDutyCycle = throttle.DutyCycle{RestRatio: 1}

// batchSizer throttles a replay so that clients barely notice it. Batches are as small as the rate allows, because
// other requests to the owner queue behind a whole batch. After each batch the replay pauses for as long as the batch
// took, so it slows down when clients keep the nodes busy.
type batchSizer struct{ size int }

// limit returns the maximum number of hints in the next batch.
func (g *batchSizer) limit() int { return max(g.size, minBatch) }

// observe records how long the last batch took, including the deletion of its hints, and returns how long to pause. It
// sizes the next batch to reach rate, in bytes per second, over one batch and its pause.
func (g *batchSizer) observe(d time.Duration, rate int64) (pause time.Duration) {
	pause = replayDutyCycle.RestAfter(d)
	wanted := (d + pause).Seconds() * float64(rate) / minCost
	g.size = int(min(max(wanted, minBatch), maxBatch))
	return pause
}
