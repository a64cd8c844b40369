package frontend

import (
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/resp"
)

// driver is the I/O side of a connection, implemented by loopConn and goroutineConn. Unless a method says otherwise,
// only the goroutine that currently drives the connection may call it.
type driver interface {
	// send writes b, queueing whatever the socket does not accept. It reports whether it took ownership of b. After a
	// write error the driver closes the connection.
	send(b []byte) (took bool)
	// getBatch and getBuffer lend memory to the connection while it is busy; putBatch and putBuffer return it.
	getBatch() *batch
	putBatch(b *batch)
	getBuffer() []byte
	putBuffer(b []byte)
	// abort closes the connection at once and drops unsent replies. Any goroutine may call it.
	abort()
	// isStuck reports whether the client waits for a hung disk, given whether a running batch would. reset then ends
	// the connection for the client, and must be followed by abort. Any goroutine may call them, and they do not block.
	isStuck(batchIsLate bool) bool
	reset()
	// drain closes the connection once the running batch is done and its replies are sent. Any goroutine may call it.
	drain()
	// flushEarly sends conn.early while the handler is still running. Any goroutine may call it.
	flushEarly()
	// releaseInput sends conn.early and returns the memory lent for a blocked batch, which the handler has copied. Any
	// goroutine may call it.
	releaseInput()
	// notifyPush tells the driver that push messages are queued, to be sent as soon as ordering allows. Any goroutine
	// may call it.
	notifyPush()
}

// conn is the driver-independent state machine of a connection; the package comment describes its phases. One goroutine
// at a time drives it, along one of two paths:
//
//	synchronous:  advance → serve → afterBatch → (serve → afterBatch …) → settle
//	suspended:    advance → serve … the handler calls done … resume → afterBatch → advance
type conn struct {
	Session
	server     *Server
	fd         int
	driver     driver
	ioCounters *counters
	done       func() // passed to Handler.Serve

	in          input
	out         output
	running     *batch             // non-nil while a batch is being collected or run
	protocolErr resp.ProtocolError // protocol error that follows the commands in running
	closing     bool               // no more commands are read; close once out is empty

	chargedIn, chargedOut int64 // bytes charged to Server.memory for in and out
	chargedBatch          int64 // bytes charged for the handler's copy of a batch

	// The remaining fields are shared with other goroutines.
	total     totals
	killed    atomic.Bool              // kill has been called
	stopping  atomic.Bool              // drain has been called
	suspended suspension               // the handler is finishing a batch asynchronously
	blocked   atomic.Bool              // the batch is blocked on other clients, as in BLPOP
	early     atomic.Pointer[[][]byte] // replies to send before those in Out
	sending   atomic.Bool              // Send is waiting for the output to drain
	lost      atomic.Bool              // nothing more can be sent
	writable  chan struct{}            // wakes Send; capacity 1
	leaving   atomic.Bool              // copy of closing
	holding   atomic.Int64             // total bytes charged to Server.memory
	copied    atomic.Int64             // bytes of the handler's copy of the batch
	queued    atomic.Int64             // copy of out.unsent
	allowance atomic.Int64             // see Session.Allow
	blocks    atomic.Int64             // copy of len(out.blocks)
	query     atomic.Int64             // bytes of input when the batch began
	hungUp    atomic.Int64             // when the client closed its sending side, in Unix ms, or 0
	trusted   atomic.Bool              // copy of Authenticated
	softSince atomic.Int64             // when queued exceeded the soft limit, in Unix ms, or 0

	pushes pushQueue
	class  atomic.Uint32 // selects the output limit
}

// advance serves all complete commands in the input. It returns false if the handler suspended a batch; the driver then
// calls resume when the handler is done.
func (c *conn) advance() bool {
	for c.collect() {
		if !c.serve() {
			return false
		}
		c.afterBatch()
	}
	c.settle()
	return true
}

// resume continues after the handler has finished a suspended batch. Its result is that of advance.
func (c *conn) resume() bool {
	// Update lastUsed first, so that the sweeper does not take a client that was blocked for longer than Timeout as
	// idle.
	c.lastUsed.Store(time.Now().UnixMilli())
	c.suspended.end()
	c.server.suspended.Add(-1)
	c.afterBatch()
	return c.advance()
}

// abandon cleans up after a suspended batch whose connection was closed while it ran.
func (c *conn) abandon() {
	c.suspended.end()
	c.server.suspended.Add(-1)
	if c.running != nil {
		c.running.clear()
		c.driver.putBatch(c.running)
	}
	c.running, c.Out.Buf = nil, nil
	c.early.Store(nil)
	c.charge(&c.chargedBatch, 0)
}

// releaseInput returns the memory lent for the running batch, which the handler has copied.
func (c *conn) releaseInput() {
	if c.running != nil {
		c.running.clear()
		c.driver.putBatch(c.running)
		c.running = nil
	}
	c.in.detach()
	c.charge(&c.chargedIn, c.in.size())
	c.charge(&c.chargedBatch, c.copied.Load())
}

// readAhead buffers bytes that arrive while the handler is running.
func (c *conn) readAhead(b []byte) {
	c.in.appendCopy(b)
	c.charge(&c.chargedIn, c.in.size())
	if c.in.query() > c.server.limits.Load().MaxQuery {
		c.kill(byQuery)
	}
}

// collect builds the next batch and reports whether it has any commands.
func (c *conn) collect() bool {
	if c.closing || c.protocolErr != resp.NoError || len(c.in.data) == 0 {
		return false
	}
	if c.running == nil {
		c.running = c.driver.getBatch()
	}
	if q := int64(len(c.in.data)); q != c.query.Load() {
		c.query.Store(q)
	}
	c.protocolErr = c.running.collect(&c.in, c.server.limits.Load(), c.Authenticated)
	return len(c.running.commands) > 0
}

// serve passes the batch to the handler. It returns false if the handler finishes it asynchronously.
func (c *conn) serve() bool {
	if c.Out.Buf == nil {
		c.Out.Buf = c.driver.getBuffer()
	}
	c.total.commands.Add(int64(len(c.running.commands)))
	if c.server.handler.Serve(&c.Session, c.running.commands, c.done) {
		return true
	}
	c.suspended.begin()
	c.server.suspended.Add(1)
	return false
}

// afterBatch updates the connection's state once a batch has finished.
func (c *conn) afterBatch() {
	if c.running != nil {
		c.running.clear()
	}
	c.charge(&c.chargedBatch, 0)
	if c.Authenticated != c.trusted.Load() {
		c.trusted.Store(c.Authenticated)
	}
	if c.Close || c.killed.Load() || c.stopping.Load() {
		c.stop()
	}
	if len(c.Out.Buf) >= maxPooledReply/2 {
		c.flush()
	}
}

// settle runs when no complete command is left. It reports a pending protocol error, sends the replies and returns
// borrowed memory.
func (c *conn) settle() {
	if c.running != nil {
		c.driver.putBatch(c.running)
		c.running = nil
	}
	if c.protocolErr != resp.NoError && !c.closing {
		if c.protocolErr != resp.ErrCrossProtocol {
			if c.Out.Buf == nil {
				c.Out.Buf = c.driver.getBuffer()
			}
			c.Out.Error("ERR Protocol error: " + string(c.protocolErr))
		}
		c.server.noteProtocolError(c)
		c.stop()
	}
	c.flush()
	if c.closing {
		c.in.drop()
	} else {
		c.in.detach()
		if c.in.query() > c.server.limits.Load().MaxQuery {
			c.kill(byQuery)
		}
	}
	c.charge(&c.chargedIn, c.in.size())
}

// stop marks the connection to be closed once its replies are sent.
func (c *conn) stop() {
	c.closing = true
	c.leaving.Store(true)
}

// flush sends the replies and releases their buffer.
func (c *conn) flush() {
	c.sendEarly()
	b := c.Out.Buf
	c.Out.Buf = nil
	c.sendReplies(b)
}

// sendEarly sends the replies that the handler queued with Send, Queue or BeginWait.
func (c *conn) sendEarly() {
	if c.early.Load() == nil {
		return
	}
	if early := c.early.Swap(nil); early != nil {
		for _, b := range *early {
			c.sendReplies(b)
		}
	}
}

func (c *conn) sendReplies(b []byte) {
	if b == nil {
		return
	}
	took := false
	if len(b) > 0 && !c.killed.Load() {
		took = c.driver.send(b)
	}
	if !took {
		c.driver.putBuffer(b[:0])
	}
}

// outputChanged updates the memory accounting and enforces the output limits. The driver calls it after every change to
// out, never concurrently.
func (c *conn) outputChanged() {
	unsent := c.out.unsent
	if unsent == 0 && c.queued.Load() == 0 {
		return
	}
	c.queued.Store(unsent)
	c.blocks.Store(int64(len(c.out.blocks)))
	c.charge(&c.chargedOut, c.out.held)
	l := c.server.limits.Load()
	bound := c.outputLimit(l)
	switch {
	case bound.Hard > 0 && unsent > bound.Hard, unsent > maxUnauthenticatedOutput && l.NeedsAuth && !c.trusted.Load():
		c.kill(byOutput)
	case bound.Soft == 0 || unsent <= bound.Soft:
		c.softSince.Store(0)
	case c.softSince.Load() == 0:
		c.softSince.Store(time.Now().UnixMilli())
	}
}

// maxUnauthenticatedOutput bounds the unread replies of a client that has not authenticated.
const maxUnauthenticatedOutput = 1 << 10

// charge sets one of the connection's memory accounts to held, and evicts clients if the server's total exceeds
// MaxMemory.
func (c *conn) charge(account *int64, held int64) {
	change := held - *account
	if change == 0 {
		return
	}
	*account = held
	c.holding.Add(change)
	if total := c.server.memory.Add(change); change > 0 && total > c.server.limits.Load().MaxMemory {
		c.server.evict()
	}
}

// OutputExceeded reports whether the pending replies exceed the output limits. If so it kills the connection, and the
// handler may skip the rest of the batch.
func (s *Session) OutputExceeded() bool {
	c := s.conn
	l := c.server.limits.Load()
	now := s.buffered()
	waiting := now + c.queued.Load()
	hard := c.outputLimit(l).Hard
	if (hard > 0 && waiting > hard) || (now > maxPooledReply && c.server.memory.Load()+now > l.MaxMemory) {
		c.kill(byOutput)
		return true
	}
	return false
}
