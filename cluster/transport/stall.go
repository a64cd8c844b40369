package transport

import "time"

// A stall is a time without any reply, of at least minStall and stallFactor times the peer's latency.
const minStall, stallFactor = 50 * time.Millisecond, 8

// stallFilter keeps the calls that have sat through one stall out of a peer's latency. Callers wait for a multiple of
// that latency, so they would otherwise take up to ten times as long to notice the next failure. A probe follows. If
// it stalls too, the peer has become slow, and it counts. Times are in microseconds.
type stallFilter struct {
	gapStart, gapEnd int64 // the latest time without replies that may have been a stall
	ended            int64 // the latest stall
	unconfirmed      bool  // no call has counted since
}

// replied is called for each batch of replies, with the time of the previous one.
func (f *stallFilter) replied(previous, now int64) {
	if now-previous >= minStall.Microseconds() {
		f.gapStart, f.gapEnd = previous, now
	}
}

// admit reports whether a call that has just been answered counts.
func (f *stallFilter) admit(start int64, latency time.Duration) bool {
	if start < f.ended {
		return false
	}
	stalled := f.gapEnd-max(start, f.gapStart) >= max(minStall, stallFactor*latency).Microseconds()
	f.unconfirmed = stalled && latency > 0 && !f.unconfirmed
	if f.unconfirmed {
		f.ended = f.gapEnd
	}
	return !f.unconfirmed
}
