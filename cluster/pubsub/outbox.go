package pubsub

import (
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/internal/mutant"
)

// outbox is the messages on their way to one node.
//
// The transport keeps short requests in order, and lets long ones be overtaken. So a request that is not short goes alone: what is published after it waits for
// its answer. Of short ones a few are under way at a time, and messages that come meanwhile share the next.
//
// Nobody waits long for a node to say how many clients it has delivered to. When a request has had no answer in time nobody waits for those that follow, until
// there is an answer again.
type outbox struct {
	mu      sync.Mutex // guards what follows. It is not held across calls.
	queue   []letter
	bytes   int  // of queue
	sending bool // somebody sends what is in queue, so that it goes in order
	flying  int  // requests without an answer
	long    bool // there is one, and it is long
	late    bool // the latest had no answer in time
}

// letter is a message in an outbox.
type letter struct {
	record []byte
	of     *publication // nil when nobody waits for the answer
}

const (
	// maxFlying bounds the short requests that are under way.
	maxFlying = 4
	// maxQueued bounds the bytes in an outbox. Messages beyond it are lost, as they are when the connection is.
	maxQueued = 64 << 20
)

// post sends a message behind those that were posted before.
func (p *peer) post(m *publication) {
	b := &p.outbox
	l := letter{m.record, m}
	b.mu.Lock()
	lost := b.bytes > 0 && b.bytes+len(l.record) > maxQueued
	waits := !b.late && !lost
	if !waits {
		l.of = nil
	}
	if !lost {
		b.queue = append(b.queue, l)
		b.bytes += len(l.record)
	}
	b.mu.Unlock()
	if lost {
		p.s.o.Logger.Warn("a message was dropped, for too many wait for the node", "peer", string(p.id))
	}
	if !waits {
		m.answered(0)
	}
	p.drain()
}

// drain sends what may be sent.
func (p *peer) drain() {
	b := &p.outbox
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sending {
		return
	}
	b.sending = true
	for letters := b.next(); letters != nil; letters = b.next() {
		b.mu.Unlock()
		parts := make([][]byte, len(letters))
		for i := range letters {
			parts[i] = letters[i].record
		}
		p.s.o.Call(p.id, KindPublish, parts, p.s.o.Patience(p.id), func(r transport.Reply) { p.answered(letters, r) })
		b.mu.Lock()
	}
	b.sending = false
}

// next takes the messages of the next request; nil when there is none, or it has to wait. mu is held.
func (b *outbox) next() []letter {
	if len(b.queue) == 0 || b.long && !mutant.OvertakesLong || b.flying >= maxFlying {
		return nil
	}
	n, size := 0, 0
	for n < len(b.queue) && size+len(b.queue[n].record) <= transport.Short {
		size += len(b.queue[n].record)
		n++
	}
	if n == 0 {
		if b.flying > 0 && !mutant.OvertakesLong {
			return nil
		}
		n, size, b.long = 1, len(b.queue[0].record), true
	}
	letters := b.queue[:n:n]
	if b.queue = b.queue[n:]; len(b.queue) == 0 {
		b.queue = nil
	}
	b.bytes -= size
	b.flying++
	return letters
}

// answered takes the answer to a request.
func (p *peer) answered(letters []letter, r transport.Reply) {
	var receivers []int64
	err := r.Err
	if err == nil && r.Status == statusOK {
		receivers, err = decodeReceivers(r.Payload)
	}
	if mutant.PublishesAgain && err != nil {
		time.AfterFunc(10*time.Second, func() {
			for _, l := range letters {
				p.post(&publication{record: l.record})
			}
		})
	}
	b := &p.outbox
	b.mu.Lock()
	b.flying--
	b.long = false
	var waiting []letter
	if b.late = err != nil; b.late {
		for i := range b.queue {
			waiting = append(waiting, b.queue[i])
			b.queue[i].of = nil
		}
	}
	b.mu.Unlock()
	for i, l := range append(letters, waiting...) {
		if l.of == nil {
			continue
		}
		n := int64(0)
		if i < min(len(letters), len(receivers)) {
			n = receivers[i]
		}
		l.of.answered(n)
	}
	p.drain()
}
