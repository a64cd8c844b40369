package peers

import (
	"time"
)

// clockInterval is how often this node's clock is compared with those of its peers.
const clockInterval = time.Second

// WatchClock lets the store know how far this node's clock is behind the majority's, and warns of it. Otherwise a
// node whose clock jumped back would treat all other nodes' writes as coming from the future. The store's timestamps
// never go back; whatever depends on the wall clock alone, such as expiry, is delayed by the offset.
func (g *Guard) WatchClock() {
	g.store.SetClockLag(g.peers.ClockBehind)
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
