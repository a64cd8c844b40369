package coordinator

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
)

// A replica has a gap when it has not seen the state that a delta builds on. A small object is then sent whole. For a
// large one, the delta is resent after a short pause, because what is missing is usually another coordinator's delta,
// in flight on another connection. If the gap remains, the replica is caught up, once for any number of deltas
// (replica_catchup.go). Later writes to the key wait and follow in order: each delta builds on the previous one, so one
// that went ahead would hit a gap too.

// maxGaps bounds how often a change is resent after a gap. A replica that keeps losing what it was sent is effectively
// down.
const maxGaps = 4

// errGap means that there is no time left to fill a replica's gap.
var errGap = errors.New("the replica lacks what the change builds on")

// resends collects the changes of one delivery that must be sent again.
type resends struct {
	op     *op // the latest command added; last is its delivery
	last   *delivery
	small  *delivery // of whole objects
	large  []*delivery
	resets piggybackResets
}

// resend queues a change to be sent again, and returns false if time or retries have run out. The changes of one
// command stay in one delivery, because they are acknowledged together. b.mu must be held.
func (g *resends) resend(d *delivery, item deliveryItem) bool {
	b := d.b
	b.c.Stats.DeltaGaps.Add(1)
	encoding, small := item.change.Encoding()
	var to *delivery
	switch {
	case g.op == item.op:
		to = g.last
	case small && item.gaps < maxGaps:
		if g.small == nil {
			g.small = b.newDelivery(d.peer, d.ring)
		}
		to = g.small
	case !b.mayReplace() || item.gaps >= maxGaps:
		return false
	default:
		to = b.newDelivery(d.peer, d.ring)
		g.large = append(g.large, to)
	}
	if small {
		g.resets.note(&b.c.replica, d.peer, item.change.Key)
		item.piggyback, item.whole = item.op.piggyback(d.peer, item.change.Key, encoding), true
	}
	if to == g.small {
		item.gaps++
	}
	to.add(item)
	g.op, g.last = item.op, to
	return true
}

// send sends the whole objects, and queues the deltas at their gaps.
func (g *resends) send(b *batch) {
	if g.small != nil {
		b.ref(1)
		b.deliver([]*delivery{g.small})
	}
	for _, d := range g.large {
		b.ref(1)
		again := false
		for i := range d.items {
			again = again || d.items[i].gaps > 0
			d.items[i].gaps++
		}
		b.c.stall(peerKey{d.peer, d.items[0].change.Key}, d, again)
	}
}

// gaps holds the open gaps by replica and key, each with the deliveries that wait for it.
type gaps struct {
	count atomic.Int32

	mu sync.Mutex // guards at
	at map[peerKey]*gap
}

type gap struct {
	waiting    []*delivery // in the order of their changes
	catchingUp bool        // the replica is being caught up
}

func (g *gaps) any() bool { return g.count.Load() > 0 }

// open returns the gap of a key at a replica, creating it if needed. mu must be held.
func (g *gaps) open(at peerKey) (found *gap, fresh bool) {
	found = g.at[at]
	if found != nil {
		return found, false
	}
	found = &gap{}
	g.at[at] = found
	g.count.Add(1)
	return found, true
}

// stall queues a delivery at a gap, until the missing change has had time to arrive or, with catchUp, has been sent.
func (c *Coordinator) stall(at peerKey, d *delivery, catchUp bool) {
	g := &c.gaps
	g.mu.Lock()
	found, fresh := g.open(at)
	found.waiting = append(found.waiting, d)
	catchUp = catchUp && !found.catchingUp
	found.catchingUp = found.catchingUp || catchUp
	g.mu.Unlock()
	switch {
	case catchUp:
		c.running.start(func() { c.closeGap(at) })
	case fresh:
		settings := c.Settings()
		pause := max(settings.HedgeAfter(c.Peers.Late(string(at.peer))), time.Millisecond)
		time.AfterFunc(pause, func() {
			c.running.do(func() { c.resume(at, false, nil) })
		})
	}
}

// repairLarge starts to catch a replica up on a large object, unless that is already in progress.
func (c *Coordinator) repairLarge(at peerKey) {
	g := &c.gaps
	g.mu.Lock()
	found, _ := g.open(at)
	catchUp := !found.catchingUp
	found.catchingUp = true
	g.mu.Unlock()
	if catchUp {
		c.running.start(func() { c.closeGap(at) })
	}
}

// closeGap sends a replica the changes that it misses, and then the deliveries that waited.
func (c *Coordinator) closeGap(at peerKey) {
	c.replica.push(at, func(err error) {
		switch {
		case err == nil:
			defer c.replica.pull(at, func(error) {}) // a sibling of a string causes gaps until a write has seen it
		case errors.Is(err, errOtherRing):
			c.replica.touch(at.peer, at.key)
			err = nil // the deliveries are replanned, and meet the gap again
		case errors.Is(err, engine.ErrTooLarge):
			c.replica.copyLater(at) // the waiting deliveries count as unacknowledged
		default:
			c.replica.warn("a replica could not be caught up", at.peer, err)
			c.replica.touch(at.peer, at.key)
		}
		c.resume(at, true, err)
	})
}

// resume sends the deliveries that wait at a gap, in one message. Those that have become too old count as
// unacknowledged, as do all if the catch-up failed.
func (c *Coordinator) resume(at peerKey, filled bool, err error) {
	g := &c.gaps
	var late []*delivery
	c.Hold()
	g.mu.Lock()
	if found := g.at[at]; found != nil && (filled || !found.catchingUp) {
		delete(g.at, at)
		g.count.Add(-1)
		for _, d := range found.waiting {
			if err != nil || !c.replica.mayRepeat(d.b.begun) {
				late = append(late, d)
				continue
			}
			d.post() // nothing is sent, and so no response arrives, before Release
		}
	}
	g.mu.Unlock()
	for _, d := range late {
		d.received(nil, errGap)
	}
	c.Release()
}

// holdBack moves the commands whose keys have an open gap out of a delivery and into the gap's queue. It returns the
// remaining delivery, or nil if nothing remains.
func (b *batch) holdBack(d *delivery) *delivery {
	g := &b.c.gaps
	b.mu.Lock()
	defer b.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	var rest *delivery
	held := false
	for from := 0; from < len(d.items); {
		to := from + 1
		found := g.at[peerKey{d.peer, d.items[from].change.Key}]
		for ; to < len(d.items) && d.items[to].op == d.items[from].op; to++ {
			if found == nil {
				found = g.at[peerKey{d.peer, d.items[to].change.Key}]
			}
		}
		part := rest
		if found != nil {
			held = true
			part = b.newDelivery(d.peer, d.ring)
			found.waiting = append(found.waiting, part)
			b.ref(1)
		} else if part == nil {
			rest = b.newDelivery(d.peer, d.ring)
			part = rest
		}
		for _, item := range d.items[from:to] {
			part.add(item)
		}
		from = to
	}
	if !held {
		return d
	}
	d.answered = true // the new deliveries replace it
	if rest != nil {
		b.ref(1)
	}
	b.ref(-1)
	return rest
}
