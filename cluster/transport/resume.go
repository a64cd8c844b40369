package transport

import (
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/internal/throttle"
)

// pauseDetector notices that this process has not run for a while. Times are since the start of the transport.
type pauseDetector struct {
	ran, resumed atomic.Int64
}

// resumedAt returns when the latest pause of at least long has ended, or 0 if there was none. The caller may be the
// first to run after it.
func (d *pauseDetector) resumedAt(now, long time.Duration) time.Duration {
	if now-time.Duration(d.ran.Load()) >= long {
		d.resumed.Store(int64(now))
	}
	return time.Duration(d.resumed.Load())
}

// watchPauses feeds the detector until the transport is closed.
func (t *Transport) watchPauses() {
	for throttle.Sleep(t.ctx, t.options.Heartbeat) == nil {
		now := time.Since(t.begun)
		t.pauses.resumedAt(now, t.longPause())
		t.pauses.ran.Store(int64(now))
	}
}

// longPause is the shortest pause for which a peer may close a connection: it began just before a heartbeat was due.
func (t *Transport) longPause() time.Duration { return (missedHeartbeats - 1) * t.options.Heartbeat }

// resumeRetries is the time allowed for reconnecting after a pause, in multiples of RetryMin.
const resumeRetries = 10

// Resuming returns how long new calls should wait, or 0. After a long pause of this process its connections look
// healthy, but the peers have closed them.
func (t *Transport) Resuming() time.Duration {
	if len(*t.peers.Load()) == 0 {
		return 0
	}
	now := time.Since(t.begun)
	if resumed := t.pauses.resumedAt(now, t.longPause()); resumed > 0 {
		return max(0, resumed+resumeRetries*t.options.RetryMin-now)
	}
	return 0
}
