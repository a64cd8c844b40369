package transport

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// wallClocks compares the nodes' wall clocks. Each node reports its clock in the handshake and with every heartbeat. A
// reading is stale when it arrives, so the peer is at least as far ahead as it appears, and a slow network causes no
// refusals.
//
// A peer is refused if it is too far ahead of the majority, not merely of this node. If all others are ahead, it is
// this node's clock that is wrong, and the node goes by theirs. So only authenticated peers may report.
type wallClocks struct {
	now   func() time.Time
	begun time.Time
	limit time.Duration // how far ahead a peer may be

	// majority is the offset that a majority of all nodes has reached without this one, or 0 if there is none.
	majority atomic.Int64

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
		c.updateMajority()
	}
	if ahead := reported - own - c.reference(own); ahead > c.limit.Milliseconds() {
		return refusal{reason: reasonClock, ahead: time.Duration(ahead) * time.Millisecond}
	}
	return nil
}

// updateMajority requires mu.
func (c *wallClocks) updateMajority() {
	known, needed := slices.Sorted(maps.Values(c.offsets)), (len(c.peers)+1)/2+1
	if len(known) < needed {
		c.majority.Store(0)
	} else {
		c.majority.Store(known[len(known)-needed])
	}
}

// reference returns how many milliseconds the majority of clocks is ahead of own, or 0.
func (c *wallClocks) reference(own int64) int64 {
	offset := c.majority.Load()
	if offset == 0 {
		return 0
	}
	return max(0, offset+time.Since(c.begun).Milliseconds()-own)
}

// toleratedLag is how far behind the majority's a clock is still used as it is.
const toleratedLag = 500 * time.Millisecond

func (c *wallClocks) correction(own time.Time) time.Duration {
	if lag := time.Duration(c.reference(own.UnixMilli())) * time.Millisecond; lag > toleratedLag {
		return lag
	}
	return 0
}

// follow sets the peers whose clocks count towards the majority once they have reported.
func (c *wallClocks) follow(peers map[string]*peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers = peers
	maps.DeleteFunc(c.offsets, func(id string, _ int64) bool { return peers[id] == nil })
	c.updateMajority()
}

// Now returns this node's wall clock, or the majority's if that is ahead. It takes no lock.
func (t *Transport) Now() time.Time {
	own := t.walls.now()
	if lag := t.walls.correction(own); lag > 0 {
		return own.Round(0).Add(lag) // the monotonic clock has not jumped, so its reading must not
	}
	return own
}

// ClockBehind returns by how much Now corrects this node's clock.
func (t *Transport) ClockBehind() time.Duration { return t.walls.correction(t.walls.now()) }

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
