package peers

import (
	"time"
)

// clockInterval is how often this node's clock is compared with those of its peers.
const clockInterval = time.Second

// WatchClock warns when this node's clock falls far behind the majority's.
func (g *Guard) WatchClock() {
	ticker := time.NewTicker(clockInterval)
	defer ticker.Stop()
	for warned := false; ; {
		behind := g.peers.ClockBehind()
		if far := behind > g.maxDrift; far != warned {
			warned = far
			if far {
				g.logger.Warn("this node's clock is behind the majority of nodes", "by", behind.Round(time.Millisecond))
			}
		}
		select {
		case <-ticker.C:
		case <-g.peers.Context().Done():
			return
		}
	}
}
