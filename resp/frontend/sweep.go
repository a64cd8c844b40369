package frontend

import "time"

const (
	sweepInterval = time.Second
	// closeTimeout is how long a closing connection may go without reading any of its remaining replies.
	closeTimeout = 30 * time.Second
	// hangUpGrace is how long a batch's context stays alive after the client has closed, perhaps only its sending side.
	hangUpGrace = time.Second
)

// sweep enforces timeouts, and samples buffers. One goroutine checks all connections once a second, which is cheaper
// than a timer for each.
func (s *Server) sweep() {
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()
	for {
		select {
		case <-s.stopping:
			return
		case now := <-ticker.C:
			s.sweepOnce(now)
		}
	}
}

func (s *Server) sweepOnce(now time.Time) {
	l := s.limits.Load()
	var input, output int64
	for _, c := range s.all() {
		c.checkTimeouts(l, now)
		input, output = max(input, c.query.Load()), max(output, c.queued.Load())
	}
	s.maxInput.Store(input)
	s.maxOutput.Store(output)
}

// checkTimeouts kills the connection, or cancels its batch's context, if a timeout has expired.
func (c *conn) checkTimeouts(l *Limits, now time.Time) {
	if c.suspended.Load() {
		if since := c.hungUp.Load(); since != 0 && now.Sub(time.UnixMilli(since)) > hangUpGrace {
			c.hangUp()
		}
		if !c.sending.Load() {
			return
		}
	}
	idle := now.Sub(time.UnixMilli(c.lastUsed.Load()))
	soft, class := c.softSince.Load(), c.class.Load()
	bound := c.outputLimit(l)
	switch {
	case soft != 0 && bound.SoftFor > 0 && now.Sub(time.UnixMilli(soft)) > bound.SoftFor:
		c.kill(byOutput)
	case c.leaving.Load() && idle > closeTimeout:
		c.kill(byTimeout)
	case l.Timeout > 0 && idle > l.Timeout && class == normalClass: // the others are expected to be idle
		c.kill(byTimeout)
	}
}
