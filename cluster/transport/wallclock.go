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
//
// A node also ignores a jump of its own clock beyond the limit, until a majority has made it too. Its peers notice the
// jump only with the next heartbeat, by when it would have expired their keys.
type wallClocks struct {
	now   func() time.Time
	begun time.Time
	limit time.Duration // how far ahead a peer may be

	// majority is the offset that a majority of all nodes has reached without this one, or 0 if there is none.
	majority atomic.Int64
	// confirmed is this node's latest offset that a majority would accept, or 0 while it has no peers.
	confirmed atomic.Int64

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

// updateMajority derives majority and confirmed from the offsets. mu must be held.
func (c *wallClocks) updateMajority() {
	known, needed := slices.Sorted(maps.Values(c.offsets)), (len(c.peers)+1)/2+1
	if len(known) < needed {
		c.majority.Store(0)
	} else {
		c.majority.Store(known[len(known)-needed])
	}

	own := c.millis() - time.Since(c.begun).Milliseconds()
	refusing, _ := slices.BinarySearch(known, own-c.limit.Milliseconds())
	switch {
	case len(c.peers) == 0:
		c.confirmed.Store(0)
	case c.confirmed.Load() == 0 || 1+len(known)-refusing >= needed:
		c.confirmed.Store(own)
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

// correction returns what to add to a reading of this node's clock.
func (c *wallClocks) correction(now time.Time) time.Duration {
	confirmed, majority := c.confirmed.Load(), c.majority.Load()
	if confirmed == 0 {
		return 0
	}
	own := now.UnixMilli() - time.Since(c.begun).Milliseconds()
	right := own
	if own-confirmed > c.limit.Milliseconds() {
		right = confirmed
	}
	if majority-right > toleratedLag.Milliseconds() {
		right = majority
	}
	return time.Duration(right-own) * time.Millisecond
}

// follow sets the peers whose clocks count towards the majority once they have reported.
func (c *wallClocks) follow(peers map[string]*peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers = peers
	maps.DeleteFunc(c.offsets, func(id string, _ int64) bool { return peers[id] == nil })
	c.updateMajority()
}

// Now returns this node's wall clock, corrected if it is wrong by the majority's. It takes no lock.
func (t *Transport) Now() time.Time {
	own := t.walls.now()
	if by := t.walls.correction(own); by != 0 {
		return own.Round(0).Add(by) // the monotonic clock has not jumped, so its reading must not
	}
	return own
}

// ClockBehind returns by how much Now advances this node's clock.
func (t *Transport) ClockBehind() time.Duration { return max(0, t.walls.correction(t.walls.now())) }

// ClockAhead returns the clock offset of a peer that is refused for being ahead, and 0 for any other.
func (t *Transport) ClockAhead(id string) time.Duration {
	if p := (*t.peers.Load())[id]; p != nil && p.conn.Load() == nil {
		return time.Duration(p.ahead.Load())
	}
	return 0
}

// RefusedAsAhead reports whether more peers refuse this node for its clock than are connected.
func (t *Transport) RefusedAsAhead() bool {
	balance := 0
	for _, p := range *t.peers.Load() {
		if p.conn.Load() != nil {
			balance--
		} else if p.refuses.Load() {
			balance++
		}
	}
	return balance > 0
}

func (r refusal) clockText() string {
	if r.remote {
		return "refused by the peer: this node's clock is ahead by more than max-clock-drift"
	}
	return fmt.Sprintf("refused: the peer's clock is %s ahead, more than max-clock-drift",
		r.ahead.Round(time.Millisecond))
}
