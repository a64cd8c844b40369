package frontend

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/tlsstream"
)

const (
	// smallRead and largeRead bound the read buffer of a goroutineConn, which doubles whenever a read fills it.
	smallRead = 2 << 10
	largeRead = 64 << 10
	// directWriteTimeout is how long the serving goroutine blocks on a full socket before the writer goroutine takes
	// over.
	directWriteTimeout = 10 * time.Millisecond
	// hangUpRead bounds the bytes read ahead during a batch to detect a hang-up. The bound is lifted while Send is
	// blocked, because the client may not read until its whole pipeline is sent.
	hangUpRead = 64 << 10
)

// goroutineConn is a connection driven by its own goroutine, which reads, serves and normally writes. It implements
// driver. When the socket is full, a temporary writer goroutine takes over the output, so that a client can send a long
// pipeline before it reads the first reply.
type goroutineConn struct {
	conn
	nc       net.Conn
	buffer   []byte        // lent to in
	replies  []byte        // lent to Out
	spare    *batch        // lent to running
	finished chan struct{} // signals the end of a suspended batch; capacity 1
	watching atomic.Bool   // finish must interrupt a pending read

	mu       sync.Mutex    // guards conn.out and the fields below
	writing  bool          // the writer goroutine is running
	drained  chan struct{} // closed when the writer goroutine exits
	direct   bool          // the serving goroutine is writing
	busy     bool          // a batch is running; its replies precede pushes
	flushing bool          // the replies before a blocked command are being sent
	ended    bool          // no more pushes are sent
}

// ServeConn serves one connection until it is closed.
func (s *Server) ServeConn(nc net.Conn, p Persona) { s.ServeAs(nc, p, nil) }

// ServeAs is like ServeConn, but calls begin, if non-nil, before the first command. begin may modify the session, for
// example to authenticate it.
func (s *Server) ServeAs(nc net.Conn, p Persona, begin func(*Session)) {
	defer nc.Close()
	t := &goroutineConn{nc: nc, finished: make(chan struct{}, 1)}
	t.driver, t.ioCounters = t, &s.ioCounters
	t.done = t.finish
	remote := nc.RemoteAddr()
	s.open(&t.conn, p, remote.String(), nc.LocalAddr().String())
	_, t.TLS = nc.(*tlsstream.Conn)
	if text := s.refusal(remote.Network(), remote.String()); text != "" {
		s.rejected.Add(1)
		t.writeNow([]byte(text))
		return
	}
	if ok, closed := s.admit(&t.conn); !ok {
		if !closed {
			t.writeNow([]byte("-" + errMaxClients + "\r\n"))
		}
		return
	}
	below := nc
	if tlsSide, ok := nc.(*tlsstream.Conn); ok {
		below = tlsSide.Conn
	}
	if tcp, ok := below.(*net.TCPConn); ok {
		keepAlive(tcp, s.limits.Load().KeepAlive)
	}
	s.handler.Opened(&t.Session)
	if begin != nil {
		begin(&t.Session)
	}
	t.run()
	t.linger()
	if tlsSide, ok := nc.(*tlsstream.Conn); ok {
		tlsSide.CloseNotify()
	}
	nc.Close()
	t.awaitWriter()
	s.unregister(&t.conn)
}

func keepAlive(tcp *net.TCPConn, interval time.Duration) {
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: interval > 0, Idle: interval, Interval: max(interval/3, time.Second), Count: 3,
	})
}

// run reads and serves until the connection is closing, then waits for its replies to be sent.
func (t *goroutineConn) run() {
	for !t.closing && !t.stopping.Load() {
		if err := t.read(); err != nil {
			break
		}
		t.setBusy(true)
		for finished := t.advance(); !finished; finished = t.resume() {
			t.await()
		}
		t.setBusy(false)
	}
	t.stop()
	t.mu.Lock()
	t.ended = true
	t.mu.Unlock()
	t.awaitWriter()
}

// read blocks until input arrives or the read is interrupted.
func (t *goroutineConn) read() error {
	space := t.in.space()
	lent := space == nil
	if lent {
		if t.buffer == nil {
			t.buffer = make([]byte, smallRead)
		}
		space = t.buffer
	}
	n, err := t.nc.Read(space)
	if n > 0 {
		t.lastUsed.Store(time.Now().UnixMilli())
		t.countReads(1, n)
	}
	switch {
	case !lent:
		t.in.filled(n)
	case n == len(space) && n < largeRead:
		t.in.add(space[:n:n])
		t.buffer = make([]byte, 2*n) // the input keeps the old buffer
	case n > 0:
		t.in.add(space[:n:n])
	}
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && !t.killed.Load() {
		return t.nc.SetReadDeadline(time.Time{}) // set by finish after watch had returned
	}
	if n > 0 {
		return nil
	}
	return err
}

// finish is the done callback of Handler.Serve.
func (t *goroutineConn) finish() {
	t.finished <- struct{}{}
	if t.watching.Load() {
		_ = t.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// await blocks until the handler has finished the batch. After hangUpGrace it also watches for the client to hang up.
func (t *goroutineConn) await() {
	if t.finishes(0) {
		return
	}
	if t.finishes(hangUpGrace) {
		return
	}
	if !t.watch() {
		<-t.finished
	}
}

// watch reads ahead until the handler is done (true) or the client hangs up (false).
//
// The end of the batch cannot be missed. Either finish sees watching and interrupts the read with a deadline, or it ran
// before watching was set, and then watch finds the finished channel full.
func (t *goroutineConn) watch() bool {
	t.watching.Store(true)
	defer t.watching.Store(false)
	ahead := make([]byte, smallRead)
	for {
		var pause time.Duration
		if len(t.in.data) >= hangUpRead && !t.sending.Load() {
			pause = hangUpGrace
		}
		if t.finishes(pause) {
			_ = t.nc.SetReadDeadline(time.Time{})
			return true
		}
		if pause > 0 {
			continue
		}
		n, err := t.nc.Read(ahead)
		if n > 0 {
			t.countReads(1, n)
			t.readAhead(ahead[:n])
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			// The deadline came from finish, which the next iteration sees, or from drain. Clear it so that later reads
			// are not interrupted.
			_ = t.nc.SetReadDeadline(time.Time{})
		case err != nil:
			t.hangUp()
			return false
		}
	}
}

// finishes reports whether the handler finishes the batch within the given time, which may be 0.
func (t *goroutineConn) finishes(within time.Duration) bool {
	if within == 0 {
		select {
		case <-t.finished:
			return true
		default:
			return false
		}
	}
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-t.finished:
		return true
	case <-timer.C:
		return false
	}
}

// send implements driver.
func (t *goroutineConn) send(b []byte) (took bool) {
	t.mu.Lock()
	if t.writing {
		took = t.out.add(b, 0)
		t.outputChanged()
		t.mu.Unlock()
		return took
	}
	t.direct = true
	t.mu.Unlock()
	n, err := t.writeNow(b)
	timedOut := errors.Is(err, os.ErrDeadlineExceeded)
	if err != nil && !timedOut {
		t.markLost()
		t.stop()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.direct = false
	if timedOut {
		took = t.out.add(b, n)
		t.writeLater()
		t.outputChanged()
	} else {
		t.pushLater()
	}
	return took
}

// writeLater starts the writer goroutine. t.mu must be held.
func (t *goroutineConn) writeLater() {
	_ = t.nc.SetWriteDeadline(time.Time{}) // clear writeNow's deadline
	t.writing, t.drained = true, make(chan struct{})
	t.server.work.Go(t.write)
}

func (t *goroutineConn) writeNow(b []byte) (int, error) {
	_ = t.nc.SetWriteDeadline(time.Now().Add(directWriteTimeout))
	n, err := t.nc.Write(b)
	t.countWrite(n)
	return n, err
}

// write is the writer goroutine. It exits when the output is empty or the connection fails.
func (t *goroutineConn) write() {
	t.mu.Lock()
	defer t.mu.Unlock()
	defer close(t.drained)
	for {
		if t.out.empty() && t.mayPush() {
			t.addPushes()
		}
		if t.out.empty() {
			break
		}
		b := t.out.next()
		t.mu.Unlock()
		n, err := t.nc.Write(b[:min(len(b), largeRead)])
		t.mu.Lock()
		t.countWrite(n)
		t.lastUsed.Store(time.Now().UnixMilli())
		t.out.wrote(n)
		if err != nil {
			t.markLost()
			t.out.drop()
			t.nc.Close()
		}
		t.conn.outputChanged()
		t.signalProgress()
	}
	t.writing = false
}

// awaitWriter waits until the replies are sent or the connection is gone.
func (t *goroutineConn) awaitWriter() {
	t.mu.Lock()
	writing, drained := t.writing, t.drained
	t.mu.Unlock()
	if writing {
		<-drained
	}
}

func (t *goroutineConn) getBatch() *batch {
	b := t.spare
	t.spare = nil
	if b == nil {
		b = new(batch)
	}
	return b
}

func (t *goroutineConn) putBatch(b *batch) {
	if b.reusable() {
		t.spare = b
	}
}

func (t *goroutineConn) getBuffer() []byte {
	b := t.replies
	t.replies = nil
	if b == nil {
		b = make([]byte, 0, 512)
	}
	return b
}

func (t *goroutineConn) putBuffer(b []byte) {
	if cap(b) <= maxPooledReply {
		t.replies = b
	} else {
		mem.Free(b)
	}
}

// abort implements driver. The serving goroutine exits when it finds the connection closed.
func (t *goroutineConn) abort() {
	t.hangUp()
	t.nc.Close()
}

// releaseInput implements driver. The borrowed memory is small and not shared, so it is kept. The serving goroutine is
// waiting for the handler, which makes it safe for the caller to write.
func (t *goroutineConn) releaseInput() {
	t.setFlushing(true)
	t.sendEarly()
	t.charge(&t.chargedBatch, t.copied.Load())
	t.setFlushing(false)
}

// flushEarly implements driver.
func (t *goroutineConn) flushEarly() {
	t.sendEarly()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.signalProgress()
}

// drain implements driver. It interrupts a blocked read; a running batch finishes first.
func (t *goroutineConn) drain() {
	t.stopping.Store(true)
	_ = t.nc.SetReadDeadline(time.Unix(1, 0))
}
