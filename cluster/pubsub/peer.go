package pubsub

import (
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/cluster/transport"
)

const (
	// followFor is for how long a node is followed after something was published here.
	followFor = 10 * time.Second
	// followPause is the time between attempts to follow a node that does not answer.
	followPause = lease
)

// peer is another node, from when it can be reached until it cannot.
type peer struct {
	s      *Service
	id     ring.NodeID
	outbox outbox

	mu sync.Mutex // guards what follows. It is not held across calls.
	// run and knows are the state of the node that filter shows. It is to be gone by until a time.
	run, knows uint64
	filter     subscription.Filter
	until      time.Time
	used       time.Time // when something was last published
	asking     bool      // a request is on its way
	next       time.Time // when the next may be sent, after a message that had no answer
}

// wants reports whether clients of the node may want a message: when what they want is not known, they may.
func (p *peer) wants(k subscription.Kind, channel []byte) bool {
	now := p.s.o.Now()
	p.mu.Lock()
	p.used = now
	wanted := !now.Before(p.until) || p.filter.Wants(k, channel)
	ask := !p.asking && !now.Before(p.next)
	p.asking = p.asking || ask
	p.mu.Unlock()
	if ask {
		p.follow()
	}
	return wanted
}

// follow asks the node for what has changed. asking has been set.
func (p *peer) follow() {
	p.mu.Lock()
	request := appendFollow(nil, p.run, p.knows)
	p.mu.Unlock()
	asked := p.s.o.Now()
	p.s.o.Call(p.id, KindFollow, [][]byte{request}, lease, func(r transport.Reply) {
		switch again, err := p.learn(r, asked); {
		case err != nil:
		case again:
			p.follow()
		default:
			p.leave()
		}
	})
}

// leave tells the node that nobody here follows it, so that none of its clients waits for this one to know something.
func (p *peer) leave() {
	p.s.o.Call(p.id, KindFollow, [][]byte{appendFollow(nil, 0, farewell)}, lease, func(transport.Reply) {})
}

// learn takes the answer to follow. It reports whether to ask again.
func (p *peer) learn(r transport.Reply, asked time.Time) (again bool, err error) {
	now := p.s.o.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	var n news
	err = r.Err
	if err == nil && r.Status != statusOK {
		err = errRefused
	}
	if err == nil {
		n, err = decodeNews(r.Payload)
	}
	if err != nil {
		// What was answered before holds until its lease ends.
		p.asking, p.next = false, now.Add(followPause)
		return false, err
	}
	if n.whole {
		p.filter = subscription.Filter{}
	}
	for _, c := range n.changes {
		p.filter.Apply(c)
	}
	p.run, p.knows, p.until = n.run, n.last, asked.Add(lease)
	if now.Sub(p.used) >= followFor {
		p.asking, p.until = false, time.Time{}
	}
	return p.asking, nil
}
