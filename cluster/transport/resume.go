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

// Resuming reports whether a long pause of this process has just ended. Its connections then look healthy, but the
// peers may have closed them.
func (t *Transport) Resuming() bool {
	now := time.Since(t.begun)
	resumed := t.pauses.resumedAt(now, t.longPause())
	return resumed > 0 && now-resumed < t.longPause()
}
