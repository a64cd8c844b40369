package frontend

import (
	"sync"

	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

// maxReadsPerRound and maxWritesPerRound bound the consecutive system calls for one connection before the loop moves on
// to others. Without them, a fast client could monopolize the loop for the whole of a large reply.
const (
	maxReadsPerRound  = 16
	maxWritesPerRound = 1
)

// loopConn is a connection driven by an event loop. It implements driver.
type loopConn struct {
	conn
	loop         *loop
	generation   int32
	chunk        *chunk              // the shared buffer that conn.in borrows from
	reply        []byte              // sent at the end of the round, before conn.out; or nil
	readable     bool                // the socket may have data
	ended        bool                // the client has closed its side; EOF is still to be read
	again        bool                // listed in loop.again
	unsent       bool                // listed in loop.unsent
	broken       bool                // a write failed
	closed       bool                // the descriptor is closed
	lingering    *lingering          // non-nil during a lingering close
	inBackground bool                // a background read is in progress
	closePending bool                // close when the background read ends
	background   backgroundResult    // result of the background read
	stream       *tlsstream.Stream   // non-nil if the connection uses TLS
	drained      bool                // with TLS: the socket is empty
	optionalTLS  *tlsstream.Listener // non-nil while the client may still start a handshake

	socketMu sync.Mutex // guards released
	released bool       // see releaseSocket
}

// adopt registers a new connection with the loop.
func (l *loop) adopt(s *loopConn) {
	if s.killed.Load() || s.stopping.Load() {
		s.closed = true
		unix.Close(s.releaseSocket())
		l.unregister(s)
		return
	}
	l.generation++
	s.generation = l.generation
	for len(l.conns) <= s.fd {
		l.conns = append(l.conns, nil)
	}
	l.conns[s.fd] = s
	e := unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET&0xffffffff,
		Fd:     int32(s.fd), Pad: s.generation,
	}
	if err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, s.fd, &e); err != nil {
		l.server.logger.Warn("watching a client connection", "client", s.RemoteAddr, "error", err)
		l.close(s)
		return
	}
	if s.stream != nil { // data read along with the handshake raises no epoll event
		s.readable = true
		l.readLater(s)
	}
}

// drives reports whether a connection has been adopted, and is not closed.
func (l *loop) drives(s *loopConn) bool { return s.fd < len(l.conns) && l.conns[s.fd] == s }

// read reads and serves commands until the socket is empty, a batch is suspended, or the connection has used up its
// reads for the round.
func (l *loop) read(s *loopConn) {
	if s.inBackground {
		return
	}
	if s.lingering != nil {
		l.discard(s)
		return
	}
	if s.suspended.Load() {
		l.readAhead(s)
		return
	}
	for i := 0; s.readable && !s.suspended.Load() && !s.closing && !s.closed && !s.killed.Load(); i++ {
		if i == maxReadsPerRound {
			l.readLater(s)
			return
		}
		if len(s.in.data) >= backgroundReadMin && s.stream == nil {
			l.startBackgroundRead(s)
			return
		}
		if !l.receive(s) {
			return
		}
		s.sendPushes(false) // they were queued before this batch
		l.afterAdvance(s, s.advance())
	}
}

// readLater schedules more reads. The socket is not empty, so epoll may raise no event.
func (l *loop) readLater(s *loopConn) {
	if !s.again {
		s.again = true
		l.again = append(l.again, s)
	}
}

// receive reads once into the connection's input. It returns false if there is nothing to serve; see checkRead.
func (l *loop) receive(s *loopConn) bool {
	space := s.in.space()
	lent := space == nil
	var c *chunk
	if lent {
		c = l.memory.chunk()
		space = c.space()
	}
	n, err := s.receiveNow(space)
	if !l.checkRead(s, n, err) {
		return false
	}
	if n == 0 {
		return true
	}
	if tlsListener := s.optionalTLS; tlsListener != nil {
		s.optionalTLS = nil
		if tlsstream.IsTLS(space[:n]) {
			l.upgradeToTLS(s, tlsListener, space[:n])
			return false
		}
	}
	// A short read has emptied the socket, except for a pending EOF.
	s.readable = n == min(len(space), maxSyscallBytes) || s.ended || s.stream != nil
	s.countReads(1, n)
	if lent {
		s.chunk = c
		s.in.add(c.take(n))
	} else {
		s.in.filled(n)
	}
	return true
}

// checkRead handles the result of a read. It returns false if the socket is empty, failed or at EOF, and in the last
// two cases closes the connection or marks it for closing.
func (l *loop) checkRead(s *loopConn, n int, err unix.Errno) bool {
	switch {
	case n > 0:
		s.lastUsed.Store(l.now)
	case err == unix.EAGAIN:
		s.readable = false
		return false
	case err == unix.EINTR:
	case err != 0:
		l.close(s)
		return false
	case s.flushed():
		l.close(s)
		return false
	default:
		s.stop() // half-closed: the client may still read its replies
		return false
	}
	return true
}

// readAhead buffers input while the handler is blocked in Send. Otherwise a client that sends a long pipeline before it
// reads would deadlock.
func (l *loop) readAhead(s *loopConn) {
	for i := 0; s.readable && s.stalled(); i++ {
		if i == maxReadsPerRound {
			l.readLater(s)
			return
		}
		space := l.memory.chunk().space()
		n, err := s.receiveNow(space)
		switch {
		case err == unix.EAGAIN:
			s.readable = false
		case err == unix.EINTR:
		case err != 0:
			l.close(s)
		case n == 0:
			return // receive will see the EOF again
		default:
			s.countReads(1, n)
			s.conn.readAhead(space[:n])
		}
	}
}

// stalled reports whether the handler is waiting for the client to read.
func (s *loopConn) stalled() bool {
	return s.sending.Load() && !s.out.empty() && s.suspended.Load() && !s.closing && !s.closed && !s.killed.Load()
}

// afterAdvance takes the result of conn.advance or conn.resume. Unless a batch is suspended, it releases the read
// buffer, sends push messages and closes the connection if it is done.
func (l *loop) afterAdvance(s *loopConn, finished bool) {
	if !finished {
		return
	}
	l.memory.release(s.chunk)
	s.chunk = nil
	if !s.closing {
		s.sendPushes(false)
	}
	l.closeIfDone(s)
}

// flushed reports whether all replies have been written.
func (s *loopConn) flushed() bool { return s.reply == nil && s.out.empty() }

// closeIfDone closes a connection that is broken, or that is closing and has no batch or replies pending.
func (l *loop) closeIfDone(s *loopConn) {
	done := s.closing && s.flushed() && !s.suspended.Load()
	switch {
	case s.broken, done && !s.lingers():
		l.close(s)
	case done:
		l.linger(s)
	}
}

// resume continues a connection whose suspended batch has finished.
func (l *loop) resume(s *loopConn) {
	if s.closed {
		s.abandon()
		l.unregister(s)
		return
	}
	l.afterAdvance(s, s.conn.resume())
	l.read(s)
}

// drain closes a connection as soon as it has no batch or replies pending.
func (l *loop) drain(s *loopConn) {
	if !l.drives(s) || s.suspended.Load() {
		return // adopt and afterBatch check stopping
	}
	s.stop()
	l.closeIfDone(s)
}

// releaseInput returns the memory lent to a connection whose batch is blocked. Thousands of clients may be blocked, and
// each would pin a chunk.
func (l *loop) releaseInput(s *loopConn) {
	if s.closed {
		return
	}
	s.sendEarly()
	if !s.suspended.Load() || !s.blocked.Load() {
		return // the blocked batch has ended, and a later one may still use its input
	}
	s.conn.releaseInput()
	l.memory.release(s.chunk)
	s.chunk = nil
	l.push(s) // what was queued before the batch blocked
}

// close closes the socket. The connection is unregistered now or, if a batch is suspended, when that finishes.
func (l *loop) close(s *loopConn) {
	if !l.drives(s) {
		return // already closed, or not yet adopted; adopt checks killed
	}
	if s.inBackground {
		s.closePending = true
		return
	}
	s.closed = true
	s.markLost()
	s.stop()
	l.conns[s.fd] = nil
	s.closeNotify()
	unix.Close(s.releaseSocket())
	s.hangUp()
	s.reply = nil
	s.out.drop()
	s.outputChanged()
	if !s.suspended.Load() {
		l.unregister(s)
	}
}

// unregister releases the resources of a connection whose socket is closed.
func (l *loop) unregister(s *loopConn) {
	s.in.drop()
	l.memory.release(s.chunk)
	s.chunk = nil
	l.server.unregister(&s.conn)
}

// send implements driver.
func (s *loopConn) send(b []byte) (took bool) {
	if s.closed || s.broken {
		s.markLost()
		return false
	}
	if s.flushed() {
		s.reply = b
		s.loop.replied = append(s.loop.replied, s)
		return true
	}
	s.sendReply()
	return s.sendNow(b)
}

// sendReplies sends the replies that were deferred to the end of the round.
func (l *loop) sendReplies() {
	for _, s := range l.replied {
		s.sendReply()
		if !s.closed {
			l.closeIfDone(s)
			l.readAhead(s)
		}
	}
	clear(l.replied)
	l.replied = l.replied[:0]
}

// sendReply sends the connection's deferred reply, if any.
func (s *loopConn) sendReply() {
	b := s.reply
	s.reply = nil
	if b != nil {
		if took := s.sendNow(b); !took {
			s.putBuffer(b[:0])
		}
	}
	s.signalProgress()
}

// sendNow writes b and queues what the socket does not accept. It reports whether it took ownership of b.
func (s *loopConn) sendNow(b []byte) (took bool) {
	if s.closed || s.broken {
		return false
	}
	sent := s.writeSome(b)
	if sent == len(b) || s.broken {
		return false
	}
	took = s.out.add(b, sent)
	s.outputChanged()
	return took
}

// writeSome writes as much of b as the socket accepts at once. It writes nothing if earlier output is queued.
func (s *loopConn) writeSome(b []byte) (sent int) {
	for i := 0; s.out.empty() && sent < len(b); i++ {
		if i == maxWritesPerRound {
			s.loop.writeLater(s)
			break
		}
		n, err := s.sendSome(b[sent:])
		if err == unix.EAGAIN {
			break
		}
		if err != 0 && err != unix.EINTR {
			s.broken = true
			s.markLost()
			s.stop()
			break
		}
		s.countWrite(n)
		sent += n
	}
	return sent
}

// writeLater schedules another write for the next round. The socket is not full, so epoll would raise no event.
func (l *loop) writeLater(s *loopConn) {
	if !s.unsent {
		s.unsent = true
		l.unsent = append(l.unsent, s)
	}
}

// write sends queued output once the socket is writable again.
func (l *loop) write(s *loopConn) {
	for i := 0; !s.out.empty(); i++ {
		if i == maxWritesPerRound {
			l.writeLater(s)
			break
		}
		n, err := s.sendSome(s.out.next())
		if err == unix.EAGAIN {
			break
		}
		if err != 0 && err != unix.EINTR {
			l.close(s)
			return
		}
		s.countWrite(n)
		s.out.wrote(n)
		s.lastUsed.Store(l.now)
	}
	s.outputChanged()
	s.signalProgress()
	l.closeIfDone(s)
	l.readAhead(s)
}

func (s *loopConn) getBatch() *batch   { return s.loop.memory.getBatch() }
func (s *loopConn) putBatch(b *batch)  { s.loop.memory.putBatch(b) }
func (s *loopConn) getBuffer() []byte  { return s.loop.memory.getBuffer() }
func (s *loopConn) putBuffer(b []byte) { s.loop.memory.putBuffer(b) }
func (s *loopConn) finish()            { s.loop.post(task{s, actResume}) }
func (s *loopConn) abort()             { s.loop.post(task{s, actAbort}) }
func (s *loopConn) drain()             { s.stopping.Store(true); s.loop.post(task{s, actDrain}) }
func (s *loopConn) flushEarly()        { s.loop.post(task{s, actFlushEarly}) }
func (s *loopConn) releaseInput()      { s.loop.post(task{s, actReleaseInput}) }
