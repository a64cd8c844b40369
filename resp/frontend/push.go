package frontend

import (
	"sync"
	"sync/atomic"
)

// pushQueue holds a client's out-of-band messages (Pub/Sub, invalidations, MONITOR) in order. While a batch runs its
// replies may be incomplete, so messages wait and are sent after them. A batch that is blocked on other clients does
// not delay them.
type pushQueue struct {
	pending atomic.Bool // the queue is not empty

	mu      sync.Mutex   // guards the fields below
	first   []byte       // the first message, usually the only one
	more    *messageList // further messages, or nil
	bytes   int64
	charged int64 // bytes charged to Server.memory
	closed  bool  // the connection is closed
}

// messageList holds messages for one client. Lists are pooled, because under heavy publishing thousands of clients each
// need one briefly.
type messageList struct{ messages [][]byte }

var messageLists = sync.Pool{New: func() any { return &messageList{make([][]byte, 0, 16)} }}

// maxPooledMessages is the capacity of the largest messageList that is reused.
const maxPooledMessages = 1 << 10

func (p *messageList) all() [][]byte {
	if p == nil {
		return nil
	}
	return p.messages
}

func (p *messageList) free() {
	if p != nil && cap(p.messages) <= maxPooledMessages {
		clear(p.messages)
		p.messages = p.messages[:0]
		messageLists.Put(p)
	}
}

// pushChargeUnit is how many uncharged bytes may be queued before they are charged to Server.memory. Most messages are
// sent at once and never charged.
const pushChargeUnit = 64 << 10

// Push sends the client an out-of-band message, which must be one complete encoded value. Any goroutine may call it,
// and it does not block. Messages arrive in the order of the calls. The bytes may be shared between clients and must
// not be modified.
//
// Push may close the connection and call Handler.Closed on the calling goroutine. A caller that holds a lock needed by
// Closed must call Push between Server.BeginPushes and EndPushes, and release the lock before EndPushes.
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
	wasEmpty := p.first == nil
	if wasEmpty {
		p.first = message
		p.pending.Store(true)
	} else {
		if p.more == nil {
			p.more = messageLists.Get().(*messageList)
		}
		p.more.messages = append(p.more.messages, message)
	}
	p.bytes += int64(len(message))
	waiting, owed := p.bytes, int64(0)
	if p.bytes-p.charged >= pushChargeUnit {
		owed = p.bytes - p.charged
		p.charged = p.bytes
	}
	p.mu.Unlock()
	if wasEmpty {
		c.driver.notifyPush()
		return
	}
	l := c.server.limits.Load()
	if hard := c.outputLimit(l).Hard; hard > 0 && waiting+c.queued.Load() > hard {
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

// TakePushes moves the queued push messages into Out, ahead of the next reply.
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

// takePushes empties the push queue; the caller must free more. ifBlocked is set while a batch is running. Then nothing
// is taken unless the batch is still blocked, because later messages must follow its replies.
func (c *conn) takePushes(ifBlocked bool) (first []byte, more *messageList) {
	p := &c.pushes
	if !p.pending.Load() {
		return nil, nil
	}
	p.mu.Lock()
	if ifBlocked && !c.blocked.Load() {
		p.mu.Unlock()
		return nil, nil
	}
	first, more = p.first, p.more
	charged := p.charged
	p.first, p.more, p.bytes, p.charged = nil, nil, 0, 0
	p.pending.Store(false)
	p.mu.Unlock()
	if charged > 0 {
		c.holding.Add(-charged)
		c.server.memory.Add(-charged)
	}
	return first, more
}

// dropPushes discards the push messages of a closed connection and rejects further ones.
func (c *conn) dropPushes() {
	c.pushes.mu.Lock()
	c.pushes.closed = true
	c.pushes.mu.Unlock()
	_, more := c.takePushes(false)
	more.free()
}

// BeginPushes defers the delivery of pushes until EndPushes, so that messages to many clients, or several messages to
// one, are sent together. The interval must be short.
func (s *Server) BeginPushes() { s.pushing.Add(1) }

// EndPushes delivers the deferred pushes. Call it once for each BeginPushes.
func (s *Server) EndPushes() {
	s.pushing.Add(-1)
	s.runDeferredTasks()
}
