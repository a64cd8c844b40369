package pubsub

import (
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mutant"
)

// outbox queues the messages for one node.
//
// The transport keeps short requests in order, but lets later ones pass a long one. A long request is therefore sent
// alone, and later messages wait for its response. A few short requests may be in flight at a time, and messages that
// arrive meanwhile are batched into the next.
//
// Publishers wait only briefly for a node's receiver count. Once a request has failed or timed out, they do not wait
// for later ones until the node responds again, or a lease has passed without another failure.
type outbox struct {
	mu       sync.Mutex // guards the fields below; not held across calls
	queue    []queuedMessage
	bytes    int       // of queue
	sending  bool      // a goroutine is draining queue; only one does, to keep the order
	inFlight int       // requests in flight
	long     bool      // a long request is in flight
	failed   time.Time // when the latest request failed or timed out; zero if it succeeded
}

// queuedMessage is a message in an outbox.
type queuedMessage struct {
	record []byte
	pub    *publication // nil if no publisher waits for the response
}

const (
	// maxInFlight bounds the short requests in flight.
	maxInFlight = 4
	// maxQueued bounds the bytes in an outbox. Further messages are dropped, as they would be if the connection broke.
	maxQueued = 64 << 20
)

// post queues a message and sends what it can.
func (p *peer) post(m *publication) {
	b := &p.outbox
	l := queuedMessage{m.record, m}
	b.mu.Lock()
	lost := b.bytes > 0 && b.bytes+len(l.record) > maxQueued
	slow := p.s.o.Slow != nil && p.s.o.Slow(p.id)
	waits := !lost && !slow && (b.failed.IsZero() || p.s.o.Now().Sub(b.failed) >= lease)
	if !waits {
		l.pub = nil
	}
	if !lost {
		b.queue = append(b.queue, l)
		b.bytes += len(l.record)
	}
	b.mu.Unlock()
	if lost {
		p.s.o.Logger.Warn("a message was dropped because the node's queue is full", "peer", string(p.id))
	}
	if !waits {
		m.addResponse(0)
	}
	p.drain()
}

// drain sends as many requests as the limits allow.
func (p *peer) drain() {
	b := &p.outbox
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sending {
		return
	}
	b.sending = true
	for batch := b.next(); batch != nil; batch = b.next() {
		b.mu.Unlock()
		parts := make([][]byte, len(batch))
		for i := range batch {
			parts[i] = batch[i].record
		}
		p.s.o.Call(p.id, KindPublish, parts, p.s.o.Timeout(p.id), func(r transport.Reply) { p.handleReply(batch, r) })
		b.mu.Lock()
	}
	b.sending = false
}

// next dequeues the messages of the next request, or returns nil if there are none or they must wait. mu must be held.
func (b *outbox) next() []queuedMessage {
	if len(b.queue) == 0 || (b.long && !mutant.ReordersLong) || b.inFlight >= maxInFlight {
		return nil
	}
	n, size := 0, 0
	for n < len(b.queue) && size+len(b.queue[n].record) <= transport.MaxShort {
		size += len(b.queue[n].record)
		n++
	}
	if n == 0 {
		if b.inFlight > 0 && !mutant.ReordersLong {
			return nil
		}
		n, size, b.long = 1, len(b.queue[0].record), true
	}
	batch := b.queue[:n:n]
	b.queue = b.queue[n:]
	if len(b.queue) == 0 {
		b.queue = nil
	}
	b.bytes -= size
	b.inFlight++
	return batch
}

// handleReply handles the response to a KindPublish request.
func (p *peer) handleReply(batch []queuedMessage, r transport.Reply) {
	var receivers []int64
	err := r.Err
	if err == nil && r.Status == statusOK {
		receivers, err = decodeReceivers(r.Payload)
	}
	if mutant.PublishesAgain && err != nil {
		time.AfterFunc(10*time.Second, func() {
			for _, l := range batch {
				p.post(&publication{record: l.record})
			}
		})
	}
	b := &p.outbox
	b.mu.Lock()
	b.inFlight--
	b.long = false
	var waiting []queuedMessage
	b.failed = time.Time{}
	if err != nil {
		b.failed = p.s.o.Now()
		for i := range b.queue {
			waiting = append(waiting, b.queue[i])
			b.queue[i].pub = nil
		}
	}
	b.mu.Unlock()
	for i, l := range append(batch, waiting...) {
		if l.pub == nil {
			continue
		}
		n := int64(0)
		if i < min(len(batch), len(receivers)) {
			n = receivers[i]
		}
		l.pub.addResponse(n)
	}
	p.drain()
}
