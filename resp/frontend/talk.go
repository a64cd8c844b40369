package frontend

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

const (
	// smallRead and largeRead bound the read buffer of a connection with a goroutine; it grows when reads fill it.
	smallRead = 2 << 10
	largeRead = 64 << 10
	// writePatience is how long the goroutine waits for a full socket before another goroutine does.
	writePatience = 10 * time.Millisecond
	// hangUpRead bounds what is read while a batch is running, to notice that the client has hung up. It does not while a reply
	// waits for the client, which may read only when all that it has to say is taken.
	hangUpRead = 64 << 10
)

// talk drives a connection by a goroutine of its own, which reads and serves. When the client does not read its replies a
// second one writes them, so that a client may send a long pipeline before it reads the first reply.
type talk struct {
	conn
	nc       net.Conn
	buffer   []byte        // lent to in
	replies  []byte        // lent to Out
	spare    *batch        // lent to running
	finished chan struct{} // the handler is done with a batch; holds one
	watching atomic.Bool   // a read is to be interrupted when the handler is done

	mu      sync.Mutex    // guards conn.out and what follows
	writing bool          // the second goroutine is at work
	drained chan struct{} // closed when it is done
	direct  bool          // the first writes by itself
	busy    bool          // a batch runs, whose replies go ahead of what is pushed
	passing bool          // replies to what stands before a command that waits are being sent
	ended   bool          // nothing is pushed any more
}

// ServeConn serves one connection until it is closed.
func (s *Server) ServeConn(nc net.Conn, p Persona) { s.ServeAs(nc, p, nil) }

// ServeAs is ServeConn. Before the first command begin, when not nil, may change the session, as to make it a user's.
func (s *Server) ServeAs(nc net.Conn, p Persona, begin func(*Session)) {
	defer nc.Close()
	t := &talk{nc: nc, finished: make(chan struct{}, 1)}
	t.link, t.counted = t, &s.counted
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
	if sealed, ok := nc.(*tlsstream.Conn); ok {
		below = sealed.Conn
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
	if sealed, ok := nc.(*tlsstream.Conn); ok {
		sealed.Farewell()
	}
	nc.Close()
	t.awaitWriter()
	s.forget(&t.conn)
}

func keepAlive(tcp *net.TCPConn, interval time.Duration) {
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: interval > 0, Idle: interval, Interval: max(interval/3, time.Second), Count: 3,
	})
}

// run reads and serves until the connection is to end and its replies are sent.
func (t *talk) run() {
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

// read waits for bytes.
func (t *talk) read() error {
	room := t.in.room()
	lent := room == nil
	if lent {
		if t.buffer == nil {
			t.buffer = make([]byte, smallRead)
		}
		room = t.buffer
	}
	n, err := t.nc.Read(room)
	if n > 0 {
		t.lastUsed.Store(time.Now().UnixMilli())
		t.counted.read(n)
	}
	switch {
	case !lent:
		t.in.filled(n)
	case n == len(room) && n < largeRead:
		t.in.add(room[:n:n])
		t.buffer = make([]byte, 2*n) // the old one goes with the input
	case n > 0:
		t.in.add(room[:n:n])
	}
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && !t.doomed.Load() {
		return t.nc.SetReadDeadline(time.Time{}) // from finish, too late to interrupt watch
	}
	if n > 0 {
		return nil
	}
	return err
}

// finish is the handler's word that the batch is done.
func (t *talk) finish() {
	t.finished <- struct{}{}
	if t.watching.Load() {
		_ = t.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// await waits until the handler is done with the batch. After a while it watches for the client to hang up.
func (t *talk) await() {
	if !t.finishes(0) && !t.finishes(hangUpGrace) && !t.watch() {
		<-t.finished
	}
}

// watch reads ahead until the handler is done, and then reports true, or until the client has hung up.
//
// The read is interrupted in one of two ways. Either finish sees watching and sets the deadline, or it looked before
// watching was set, and then the channel is full when it is looked at afterwards.
func (t *talk) watch() bool {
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
			t.counted.read(n)
			t.readAhead(ahead[:n])
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			// From finish, which has been seen by the next look, or from drain, which is not to interrupt every read to come.
			_ = t.nc.SetReadDeadline(time.Time{})
		case err != nil:
			t.hangUp()
			return false
		}
	}
}

// finishes reports whether the handler is done with the batch within a time, which may be 0.
func (t *talk) finishes(within time.Duration) bool {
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

// send is link's.
func (t *talk) send(b []byte) (took bool) {
	t.mu.Lock()
	if t.writing {
		took = t.out.add(b, 0)
		t.wrote()
		t.mu.Unlock()
		return took
	}
	t.direct = true
	t.mu.Unlock()
	n, err := t.writeNow(b)
	late := errors.Is(err, os.ErrDeadlineExceeded)
	if err != nil && !late {
		t.lose()
		t.stop()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.direct = false
	if late {
		took = t.out.add(b, n)
		t.writeLater()
		t.wrote()
	} else {
		t.pushLater()
	}
	return took
}

// writeLater has the second goroutine write what waits. mu is held.
func (t *talk) writeLater() {
	_ = t.nc.SetWriteDeadline(time.Time{}) // writeNow has set one
	t.writing, t.drained = true, make(chan struct{})
	t.server.work.Go(t.write)
}

func (t *talk) writeNow(b []byte) (int, error) {
	_ = t.nc.SetWriteDeadline(time.Now().Add(writePatience))
	n, err := t.nc.Write(b)
	t.counted.wrote(n)
	return n, err
}

// write is the second goroutine. It ends when nothing is left or the connection is gone.
func (t *talk) write() {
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
		t.counted.wrote(n)
		t.lastUsed.Store(time.Now().UnixMilli())
		t.out.wrote(n)
		if err != nil {
			t.lose()
			t.out.drop()
			t.nc.Close()
		}
		t.conn.wrote()
		t.took()
	}
	t.writing = false
}

// awaitWriter waits until the replies are sent or the connection is gone.
func (t *talk) awaitWriter() {
	t.mu.Lock()
	writing, drained := t.writing, t.drained
	t.mu.Unlock()
	if writing {
		<-drained
	}
}

func (t *talk) lendBatch() *batch {
	b := t.spare
	t.spare = nil
	if b == nil {
		b = new(batch)
	}
	return b
}

func (t *talk) takeBatch(b *batch) {
	if b.reusable() {
		t.spare = b
	}
}

func (t *talk) lendBuffer() []byte {
	b := t.replies
	t.replies = nil
	if b == nil {
		b = make([]byte, 0, 512)
	}
	return b
}

func (t *talk) takeBuffer(b []byte) {
	if cap(b) <= keptOut {
		t.replies = b
	} else {
		Free(b)
	}
}

// end is link's: the goroutine notices that the connection is closed.
func (t *talk) end() {
	t.hangUp()
	t.nc.Close()
}

// unload is link's. What is lent is the connection's own, and small. The connection's goroutine waits for the handler, so
// that another may write.
func (t *talk) unload() {
	t.setPassing(true)
	t.sendEarly()
	t.charge(&t.chargedBatch, t.copied.Load())
	t.setPassing(false)
}

// pass is link's.
func (t *talk) pass() {
	t.sendEarly()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.took()
}

// drain is link's: a goroutine that waits for bytes is woken, a goroutine that serves stops afterwards.
func (t *talk) drain() {
	t.stopping.Store(true)
	_ = t.nc.SetReadDeadline(time.Unix(1, 0))
}
