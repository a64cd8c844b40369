package coordinator

import (
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// outbox batches requests to other nodes. Everything posted between Hold and Release goes out in one message per node
// and kind: the commands of one event loop iteration, or the batches that one peer message advances. Without this,
// messages would be most of the cost of an unpipelined command.
//
// Requests and replies are lists, so concatenated requests form one request whose reply is the concatenation of their
// replies. That delays nobody, because a replica processes a whole list at once.
//
// The transport splits long messages so that others can overtake them. That is usually harmless, since whole objects
// merge in any order. Two kinds of request must wait until a long message with changes of their slot has been answered:
//
//   - deltas: one that overtakes another of its key hits a gap, and the whole object is sent instead;
//   - digests: one that overtakes a change finds a false difference, and the object is sent back and forth.
type outbox struct {
	c *Coordinator

	mu       sync.Mutex // guards the fields below, and slots and waiting of envelopes
	held     int
	deferred []func() // see Coordinator.AtRelease
	open     []*envelope
	full     []*envelope // too large to add to
	long     []*envelope // long requests with changes, in flight
	free     []*envelope
}

// envelope is one request on the wire, made of the posts of several receivers.
type envelope struct {
	box     *outbox
	peer    ring.NodeID
	kind    uint8
	ring    uint64 // the ring version that it was planned with
	sent    time.Time
	message message
	cut     [][]byte // message.parts, as passed to the transport
	items   int
	parts   []receiver
	reply   wire.Reader
	done    func(transport.Reply) // p.answered, bound once
	// While it is in outbox.long: the slots of its changes, and the requests that wait for its response, in order.
	slots   map[object.Slot]struct{}
	waiting []*envelope
}

// receiver consumes its part of a reply.
type receiver interface {
	// received must read exactly as many items as were posted, unless err is set.
	received(r *wire.Reader, err error)
	// addSlots adds the slots that the request changes.
	addSlots(slots map[object.Slot]struct{})
	// mustFollow reports whether the request must not overtake one that changes these slots.
	mustFollow(slots map[object.Slot]struct{}) bool
}

const (
	// largeEnvelope is the size at which a request stops growing, so that most stay below transport.MaxShort.
	largeEnvelope = transport.MaxShort * 3 / 4
	// keptEnvelope and freeEnvelopes bound what is kept for reuse.
	keptEnvelope  = 2 * transport.MaxShort
	freeEnvelopes = 16
)

// post queues a message with the given number of items, planned with the given ring version. to receives the reply
// once, possibly before post returns. The message is copied, except for its references.
func (o *outbox) post(peer ring.NodeID, kind uint8, version uint64, m *message, items int, to receiver) {
	o.mu.Lock()
	var p *envelope
	if first := o.ahead(peer, to); first != nil {
		p = o.fresh(peer, kind, version)
		first.waiting = append(first.waiting, p)
	} else {
		p = o.envelope(peer, kind, version, m.size() > transport.MaxShort)
	}
	p.message.add(m)
	p.items += items
	p.parts = append(p.parts, to)
	var send []*envelope
	if o.held == 0 {
		send = o.take(make([]*envelope, 0, usualPeers))
	}
	o.mu.Unlock()
	o.send(send)
}

// ahead returns a long request to the peer that the receivers must not overtake, or nil. mu must be held.
func (o *outbox) ahead(peer ring.NodeID, to ...receiver) *envelope {
	for _, p := range o.long {
		if p.peer != peer {
			continue
		}
		for _, r := range to {
			if r.mustFollow(p.slots) {
				return p
			}
		}
	}
	return nil
}

// envelope returns the open request to a peer, or a new one if that is full or the message is long. mu must be held.
func (o *outbox) envelope(peer ring.NodeID, kind uint8, version uint64, long bool) *envelope {
	for i, p := range o.open {
		if p.kind != kind || p.peer != peer || p.ring != version {
			continue
		}
		if !long && p.message.size() < largeEnvelope {
			return p
		}
		o.full = append(o.full, p)
		o.open[i] = o.fresh(peer, kind, version)
		return o.open[i]
	}
	p := o.fresh(peer, kind, version)
	o.open = append(o.open, p)
	return p
}

func (o *outbox) fresh(peer ring.NodeID, kind uint8, version uint64) *envelope {
	var p *envelope
	if n := len(o.free); n > 0 {
		p, o.free = o.free[n-1], o.free[:n-1]
	} else {
		p = &envelope{box: o}
		p.done = p.answered
	}
	p.peer, p.kind, p.ring = peer, kind, version
	return p
}

// take removes the requests that are ready to send, and returns them in an empty buffer. mu must be held.
func (o *outbox) take(buffer []*envelope) []*envelope {
	if len(o.open) == 0 {
		return nil
	}
	all := append(append(buffer, o.full...), o.open...)
	o.full, o.open = nil, o.open[:0]
	return o.ordered(all)
}

// ordered registers long requests, and filters out those that must wait for one. mu must be held.
func (o *outbox) ordered(all []*envelope) []*envelope {
	send := all[:0]
	for _, p := range all {
		if len(o.long) > 0 {
			if first := o.ahead(p.peer, p.parts...); first != nil {
				first.waiting = append(first.waiting, p)
				continue
			}
		}
		if p.message.size() > transport.MaxShort {
			p.slots = map[object.Slot]struct{}{}
			for _, r := range p.parts {
				r.addSlots(p.slots)
			}
			if len(p.slots) > 0 {
				o.long = append(o.long, p)
			}
		}
		send = append(send, p)
	}
	return send
}

// arrived sends the requests that waited for the long request p.
func (o *outbox) arrived(p *envelope) {
	if p.slots == nil {
		return
	}
	o.mu.Lock()
	if i := slices.Index(o.long, p); i >= 0 {
		o.long = slices.Delete(o.long, i, i+1)
	}
	behind := o.ordered(p.waiting)
	p.slots, p.waiting = nil, nil
	o.mu.Unlock()
	o.send(behind)
}

func (o *outbox) hold() {
	o.mu.Lock()
	o.held++
	o.mu.Unlock()
}

// atRelease calls f before the next release, or at once if there is no hold.
func (o *outbox) atRelease(f func()) {
	o.mu.Lock()
	o.deferred = append(o.deferred, f)
	if o.held == 0 {
		o.runDeferredLocked()
	}
	o.mu.Unlock()
}

func (o *outbox) runDeferred() {
	o.mu.Lock()
	o.runDeferredLocked()
	o.mu.Unlock()
}

// runDeferredLocked releases mu during each call.
func (o *outbox) runDeferredLocked() {
	for len(o.deferred) > 0 {
		f := o.deferred[0]
		o.deferred = slices.Delete(o.deferred, 0, 1)
		o.mu.Unlock()
		f()
		o.mu.Lock()
	}
}

func (o *outbox) release() {
	o.mu.Lock()
	o.runDeferredLocked()
	o.held--
	send := o.take(make([]*envelope, 0, usualPeers))
	o.mu.Unlock()
	o.send(send)
}

func (o *outbox) send(envelopes []*envelope) {
	if len(envelopes) == 0 {
		return
	}
	now := time.Now()
	for _, p := range envelopes {
		p.sent = now
		p.cut = p.message.parts(p.cut[:0])
		p.send()
	}
}

func (p *envelope) send() {
	c := p.box.c
	c.Peers.CallParts(string(p.peer), p.kind, p.ring, p.cut,
		c.Settings().Timeout+transport.TransferTime(p.message.size()),
		p.done)
}

// answered handles the reply.
//
// If the peer has a different ring, the two nodes exchange member records. If it was the peer that was out of date, the
// request is sent again.
func (p *envelope) answered(reply transport.Reply) {
	if reply.Err == nil && reply.Status == StatusOtherRing {
		p.box.c.Agree(p.peer, func(same bool) {
			if c := p.box.c; same && p.ring == c.Ring().Version() && c.replica.mayRepeat(p.sent) {
				p.send()
			} else {
				c.afterJoiners(func() { p.dispatch(transport.Reply{Err: errOtherRing}) })
			}
		})
		return
	}
	if reply.Err != nil && p.peerHasLeft() {
		reply.Err = errOtherRing // which it would have answered, had it stayed connected
	}
	p.dispatch(reply)
}

func (p *envelope) peerHasLeft() bool {
	_, known := p.box.c.Ring().Index(p.peer)
	return !known
}

// dispatch gives each receiver its part of the reply, under one Hold, so that their follow-up work is batched.
func (p *envelope) dispatch(reply transport.Reply) {
	err := reply.Err
	if err == nil && (reply.Status != StatusOK || !wellFormed(p.kind, reply.Payload, p.items)) {
		err = ErrMalformed
	}
	p.reply = wire.NewReader(reply.Payload)
	if c := p.box.c; !reply.InRound {
		c.Hold()
		defer c.Release()
	}
	p.box.arrived(p)
	for _, to := range p.parts {
		to.received(&p.reply, err)
	}
	p.recycle()
}

func (p *envelope) recycle() {
	clear(p.parts)
	clear(p.cut)
	p.message.clear()
	p.reply = wire.Reader{}
	p.peer, p.items, p.parts, p.cut = "", 0, p.parts[:0], p.cut[:0]
	o := p.box
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.free) < freeEnvelopes {
		o.free = append(o.free, p)
	}
}

// wellFormed reports whether a reply has exactly the given number of items.
func wellFormed(kind uint8, payload []byte, items int) bool {
	if kind == KindReplicate || kind == KindHint {
		return len(payload) == items
	}
	r := wire.NewReader(payload)
	for range items {
		skipDigestAnswer(&r)
	}
	return r.Done()
}

// discardReply is the receiver of read repairs, which nothing waits for and nothing needs to be ordered after.
type discardReply struct{ items int }

func (discardReply) addSlots(map[object.Slot]struct{})        {}
func (discardReply) mustFollow(map[object.Slot]struct{}) bool { return false }

func (n discardReply) received(r *wire.Reader, err error) {
	for i := 0; i < n.items && err == nil; i++ {
		r.Byte()
	}
}

// probe is a dummy request that is answered after all changes posted before it.
type probe struct{ done func(ok bool) }

func (p probe) received(r *wire.Reader, err error) {
	if err == nil {
		skipDigestAnswer(r)
	}
	p.done(err == nil)
}

func (probe) addSlots(map[object.Slot]struct{})        {}
func (probe) mustFollow(map[object.Slot]struct{}) bool { return true }

// Probe reports when a peer has stored all changes that this node sent it earlier, or that the request failed. done is
// called once, possibly before Probe returns.
func (c *Coordinator) Probe(peer ring.NodeID, done func(ok bool)) {
	var m message
	m.b = appendDigestItem(nil, object.Key{}, 0)
	c.outbox.post(peer, KindDigest, 0, &m, 1, probe{done})
}
