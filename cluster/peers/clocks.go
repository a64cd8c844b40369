package peers

import (
	"time"
)

// clockInterval is how often the clocks of the nodes are looked at.
const clockInterval = time.Second

// WatchClock tells the store by how much this node's clock is behind those of most nodes, until the node stops. A clock that
// jumps back would else take the writes of all others for ones from the future. Readings of the store never go back; what
// depends on the wall clock alone, such as deadlines, is late by as much.
func (g *Guard) WatchClock() {
	ticker := time.NewTicker(clockInterval)
	defer ticker.Stop()
	for told := false; ; {
		behind := g.peers.ClockBehind()
		g.store.SetClockBehind(behind)
		if far := behind > g.maxDrift; far != told {
			if told = far; far {
				g.logger.Warn("this node's clock is behind those of most nodes", "by", behind.Round(time.Millisecond))
			}
		}
		select {
		case <-ticker.C:
		case <-g.peers.Context().Done():
			return
		}
	}
}
