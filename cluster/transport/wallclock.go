package transport

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// wallClocks compares the nodes' wall clocks. Each node reports its clock in the handshake and with every heartbeat. A
// reading is stale when it arrives, so the peer is at least as far ahead as it appears, and a slow network causes no
// refusals.
//
// A peer is refused if it is too far ahead of the majority, not merely of this node. If all others are ahead, it is
// this node's clock that has jumped back, which is harmless.
type wallClocks struct {
	now   func() time.Time
	begun time.Time
	limit time.Duration // how far ahead a peer may be

	mu    sync.Mutex // guards the fields below
	peers map[string]*peer
	// offsets has each peer's last reported clock, minus the monotonic time since begun. So a jump of this node's wall
	// clock shows at once, without further reports.
	offsets map[string]int64
}

func newWallClocks(now func() time.Time, limit time.Duration) *wallClocks {
	return &wallClocks{now: now, begun: time.Now(), limit: limit, offsets: map[string]int64{}}
}

func (c *wallClocks) millis() int64 {
	if c == nil {
		return 0
	}
	return c.now().UnixMilli()
}

// check records a peer's reported clock, and returns a refusal if it is too far ahead.
func (c *wallClocks) check(peer string, reported int64) error {
	if c == nil {
		return nil
	}
	own := c.millis()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers[peer] != nil {
		c.offsets[peer] = reported - time.Since(c.begun).Milliseconds()
	}
	if ahead := reported - own - c.reference(own); ahead > c.limit.Milliseconds() {
		return refusal{reason: reasonClock, ahead: time.Duration(ahead) * time.Millisecond}
	}
	return nil
}

// reference returns how many milliseconds the majority of clocks is ahead of own: the lower median, but at least 0.
// mu must be held.
func (c *wallClocks) reference(own int64) int64 {
	all, elapsed := []int64{0}, time.Since(c.begun).Milliseconds()
	for _, offset := range c.offsets {
		all = append(all, offset+elapsed-own)
	}
	slices.Sort(all)
	return max(0, all[(len(all)-1)/2])
}

// follow sets the peers whose clocks count towards the median once they have reported.
func (c *wallClocks) follow(peers map[string]*peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers = peers
	maps.DeleteFunc(c.offsets, func(id string, _ int64) bool { return peers[id] == nil })
}

// ClockBehind returns how far this node's clock is behind the majority's, or 0.
func (t *Transport) ClockBehind() time.Duration {
	t.walls.mu.Lock()
	defer t.walls.mu.Unlock()
	return time.Duration(t.walls.reference(t.walls.millis())) * time.Millisecond
}

// ClockAhead returns the clock offset of a peer that is refused for being ahead, and 0 for any other.
func (t *Transport) ClockAhead(id string) time.Duration {
	if p := (*t.peers.Load())[id]; p != nil && p.conn.Load() == nil {
		return time.Duration(p.ahead.Load())
	}
	return 0
}

func (r refusal) clockText() string {
	if r.remote {
		return "refused by the peer: this node's clock is ahead by more than max-clock-drift"
	}
	return fmt.Sprintf("refused: the peer's clock is %s ahead, more than max-clock-drift",
		r.ahead.Round(time.Millisecond))
}
