package frontend

import (
	"sync"
	"sync/atomic"
)

// pushes are messages for a client that answer none of its commands, in order. They wait while a batch of the client runs, for
// replies to it may be half made, and go out behind them. A batch that waits for other clients does not hold them up.
type pushes struct {
	some atomic.Bool // there are some

	mu      sync.Mutex // guards what follows
	first   []byte     // most often it is the only one
	more    *parcel    // nil when it is
	bytes   int64
	charged int64 // what Server.memory holds for them
	closed  bool  // the connection is gone
}

// parcel is messages for one client. It is used again: while many publish, each of thousands of clients has some for a moment.
type parcel struct{ messages [][]byte }

var parcels = sync.Pool{New: func() any { return &parcel{make([][]byte, 0, 16)} }}

// keptParcel is the largest that is used again, in messages.
const keptParcel = 1 << 10

func (p *parcel) all() [][]byte {
	if p == nil {
		return nil
	}
	return p.messages
}

func (p *parcel) free() {
	if p != nil && cap(p.messages) <= keptParcel {
		clear(p.messages)
		p.messages = p.messages[:0]
		parcels.Put(p)
	}
}

// chargePushes is from how many bytes on messages that wait are charged to the server's account: most wait for no time.
const chargePushes = 64 << 10

// Push sends the client a message that answers none of its commands: one whole value, encoded. It may be called from any goroutine and does not
// wait. Messages arrive in the order of the calls. Many clients may share the bytes, which nobody may change.
//
// What makes a client's connection end calls Handler.Closed, perhaps on this goroutine. A caller that holds a lock which Closed takes calls
// Push between Server.BeginPushes and EndPushes, and the latter without the lock.
func (s *Session) Push(message []byte) {
	c := s.conn
	if c == nil {
		s.Out.Buf = append(s.Out.Buf, message...)
		return
	}
	p := &c.pushes
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return
	}
	alone := p.first == nil
	if alone {
		p.first = message
		p.some.Store(true)
	} else {
		if p.more == nil {
			p.more = parcels.Get().(*parcel)
		}
		p.more.messages = append(p.more.messages, message)
	}
	p.bytes += int64(len(message))
	waiting, owed := p.bytes, int64(0)
	if p.bytes-p.charged >= chargePushes {
		owed = p.bytes - p.charged
		p.charged = p.bytes
	}
	p.mu.Unlock()
	if alone {
		c.link.tell()
		return
	}
	l := c.server.limits.Load()
	if hard := l.output(c.subscriber.Load()).Hard; hard > 0 && waiting+c.queued.Load() > hard {
		c.kill(byOutput)
		return
	}
	if owed > 0 {
		c.holding.Add(owed)
		if c.server.memory.Add(owed) > l.MaxMemory {
			c.server.evict()
		}
	}
}

// TakePushes puts the messages that were pushed so far into Out, ahead of the reply that comes next.
func (s *Session) TakePushes() {
	if c := s.conn; c != nil {
		first, more := c.takePushes(false)
		s.Out.Raw(first)
		for _, m := range more.all() {
			s.Out.Raw(m)
		}
		more.free()
	}
}

// takePushes takes what waits. more is to be freed. waits says that a batch runs which waits for other clients: it takes nothing when that is
// over, for what is pushed then follows the replies to come.
func (c *conn) takePushes(waits bool) (first []byte, more *parcel) {
	p := &c.pushes
	if !p.some.Load() {
		return nil, nil
	}
	p.mu.Lock()
	if waits && !c.waiting.Load() {
		p.mu.Unlock()
		return nil, nil
	}
	first, more = p.first, p.more
	charged := p.charged
	p.first, p.more, p.bytes, p.charged = nil, nil, 0, 0
	p.some.Store(false)
	p.mu.Unlock()
	if charged > 0 {
		c.holding.Add(-charged)
		c.server.memory.Add(-charged)
	}
	return first, more
}

// dropPushes forgets what was pushed to a connection that is gone, and takes no more.
func (c *conn) dropPushes() {
	c.pushes.mu.Lock()
	c.pushes.closed = true
	c.pushes.mu.Unlock()
	_, more := c.takePushes(false)
	more.free()
}

// BeginPushes keeps what is pushed from now on from waking anybody until EndPushes. A goroutine that pushes to many clients, or several messages to one, has them
// sent together. The time between must be short.
func (s *Server) BeginPushes() { s.pushing.Add(1) }

// EndPushes follows every BeginPushes.
func (s *Server) EndPushes() {
	s.pushing.Add(-1)
	s.attend()
}
