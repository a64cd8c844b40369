package transport

import (
	"sync/atomic"
	"time"
)

// stopwatch counts microseconds since the handshake of a connection.
type stopwatch struct{ start time.Time }

func (s stopwatch) micros() int64 { return time.Since(s.start).Microseconds() }

// heartbeatsPerWindow is the length of a window for estimating the peer's clock. An estimate lasts two windows: at 450
// ms, up to 14 s, in which clocks that differ by 100 ppm drift apart by 1.4 ms.
const heartbeatsPerWindow = 16

// peerClock is a lower bound on the acceptor's stopwatch, with which the dialer stamps requests in the acceptor's own
// time. The age that the acceptor computes, its time minus the stamp, is then never an underestimate:
//
//  1. The acceptor starts its stopwatch and sends the challenge.
//  2. The dialer receives the challenge and starts its own. From here on acceptor − dialer ≥ 0.
//  3. Each acceptor heartbeat carries its reading a. If it arrives at the dialer's d, acceptor − dialer ≥ a − d.
//
// The highest bound of the last two windows is used, so the error is the fastest delivery among them rather than that
// of the handshake, and drift does not accumulate.
type peerClock struct {
	ahead atomic.Int64 // the current bound; the other fields belong to the reader

	current, previous int64
	heartbeats        int
}

// observe records a heartbeat: the acceptor's clock when it was sent, and the dialer's when it arrived.
func (p *peerClock) observe(acceptor, dialer int64) {
	bound := acceptor - dialer
	if p.heartbeats == 0 || bound > p.current {
		p.current = bound
	}
	p.ahead.Store(max(p.current, p.previous))
	p.heartbeats++
	if p.heartbeats == heartbeatsPerWindow {
		p.previous, p.heartbeats = p.current, 0
	}
}
