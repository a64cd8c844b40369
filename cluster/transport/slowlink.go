package transport

import (
	"context"
	"errors"
	"net"
	"time"
)

// maxRoundTrip is the longest round trip of a link over which peers can connect.
const maxRoundTrip = 5 * time.Second

// linkGauge tells a slow link from a dead address. Longer timeouts for all attempts would delay tunnels, and the return
// of a peer, since TCP repeats a SYN ever more seldom. So attempts keep their timeouts, and after a dial has exceeded
// its own, another waits for longer in the background. If that one connects, the next attempt allows for its duration.
//
// Only peer.run uses it.
type linkGauge struct {
	result chan time.Duration // capacity 1; 0 after a failure; nil unless a measurement has been started
	cancel context.CancelFunc
}

// noteFailure starts a measurement if an attempt has timed out while dialing, unless one is running.
func (g *linkGauge) noteFailure(p *peer, err error) {
	if dial, ok := errors.AsType[*net.OpError](err); !ok || dial.Op != "dial" || !dial.Timeout() || g.result != nil {
		return
	}
	ctx, cancel := context.WithCancel(p.ctx)
	result := make(chan time.Duration, 1)
	g.result, g.cancel = result, cancel
	p.transport.work.Go(func() {
		began := time.Now()
		conn, err := p.dialDirect(ctx, maxRoundTrip)
		if err != nil {
			result <- 0
			return
		}
		conn.Close()
		result <- time.Since(began)
		p.dialNow()
	})
}

// take returns the measured round trip once, and otherwise 0.
func (g *linkGauge) take() time.Duration {
	select {
	case roundTrip := <-g.result:
		g.reset()
		return roundTrip
	default:
		return 0
	}
}

// reset ends the measurement, and discards its result.
func (g *linkGauge) reset() {
	if g.result != nil {
		g.cancel()
		*g = linkGauge{}
	}
}

// allowFor extends a timeout for up to two round trips, which may be half as long again as the one that was measured.
func allowFor(roundTrip, timeout time.Duration) time.Duration { return timeout + 3*roundTrip }
