package tlsstream

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// ErrAgain says that nothing has come, or that nothing more can be sent now.
var ErrAgain error = again{}

// again is a temporary error: a tls.Conn goes on after such.
type again struct{}

func (again) Error() string   { return "nothing can be moved now" }
func (again) Timeout() bool   { return true }
func (again) Temporary() bool { return true }

// Transport moves the bytes of a Stream. Receive returns ErrAgain, or another temporary error, when nothing has come, and io.EOF at the end. Send may take a part.
type Transport interface {
	Receive(b []byte) (int, error)
	Send(b []byte) (int, error)
}

// Stream is a connection that speaks TLS, after the handshake. One goroutine may read while another writes.
type Stream struct {
	tls  *tls.Conn
	wire *wire

	// Outline is the largest buffer that is used again.
	Outline int
	owed    int // bytes that are sealed, and that Write has not said it took

	mu     sync.Mutex // guards the two below: a reader may have to answer for TLS itself
	sealed []byte     // what is to be sent, of which sent bytes are
	sent   int
}

// longestSeal bounds what is sealed at a time, and so what is kept of what the socket does not take.
const longestSeal = 64 << 10

// Handshake makes a connection of a client speak TLS. hello is what was read from it already. It is over the connection that the handshake goes; what
// follows goes over the transport that Use is given.
func Handshake(nc net.Conn, hello []byte, config *tls.Config, patience time.Duration) (*Stream, error) {
	w := &wire{Conn: nc, early: hello}
	return shake(nc, w, tls.Server(w, config), patience)
}

// Begin is the client's side of Handshake.
func Begin(nc net.Conn, config *tls.Config, patience time.Duration) (*Stream, error) {
	w := &wire{Conn: nc}
	return shake(nc, w, tls.Client(w, config), patience)
}

func shake(nc net.Conn, w *wire, conn *tls.Conn, patience time.Duration) (*Stream, error) {
	s := &Stream{tls: conn, wire: w, Outline: 4 << 10}
	w.stream = s
	if err := nc.SetDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	if err := s.tls.Handshake(); err != nil {
		return nil, err
	}
	return s, nc.SetDeadline(time.Time{})
}

// Owed is how many bytes behind those that Write took may have arrived: they are sealed, and some of that is sent. Nobody may write at the same time.
func (s *Stream) Owed() int { return s.owed }

// Key is something that both ends of this very connection know, and nobody else (RFC 5705). A process that passes bytes on has two connections, with two keys.
func (s *Stream) Key(label string) ([]byte, error) {
	state := s.tls.ConnectionState()
	return state.ExportKeyingMaterial(label, nil, 32)
}

// Use has the stream go on over a transport.
func (s *Stream) Use(t Transport) { s.wire.transport = t }

// Read returns what has come. It returns ErrAgain, or another temporary error of the transport, when there is nothing.
func (s *Stream) Read(b []byte) (int, error) { return s.tls.Read(b) }

// Write seals and sends some of b, and returns how much. When the socket takes no more it returns an error, temporary as that of the transport; the next
// Write must begin with the bytes that this one has not taken.
func (s *Stream) Write(b []byte) (int, error) {
	if s.owed == 0 {
		if err := s.flush(); err != nil { // something that TLS has to say
			return 0, err
		}
		n := min(len(b), longestSeal)
		if _, err := s.tls.Write(b[:n]); err != nil {
			return 0, err
		}
		s.owed = n
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	n := min(s.owed, len(b))
	s.owed -= n
	return n, nil
}

// flush sends what is sealed.
func (s *Stream) flush() error {
	for b := s.unsent(0); len(b) > 0; {
		n, err := s.wire.transport.Send(b)
		b = s.unsent(n)
		if err != nil {
			return err
		}
	}
	return nil
}

// unsent is what is to be sent after n bytes more have been.
func (s *Stream) unsent(n int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent += n
	if s.sent == len(s.sealed) {
		if s.sealed, s.sent = s.sealed[:0], 0; cap(s.sealed) > s.Outline {
			s.sealed = nil
		}
	}
	return s.sealed[s.sent:]
}

// End tells the client that nothing more comes, as far as the socket takes that now.
func (s *Stream) End() {
	if s.flush() == nil && s.tls.CloseWrite() == nil {
		_ = s.flush()
	}
}

// wire is the connection as crypto/tls sees it.
type wire struct {
	net.Conn            // during the handshake
	early     []byte    // what was read before
	transport Transport // after the handshake
	stream    *Stream
}

func (w *wire) Read(b []byte) (int, error) {
	switch {
	case len(w.early) > 0:
		n := copy(b, w.early)
		w.early = w.early[n:]
		return n, nil
	case w.transport == nil:
		return w.Conn.Read(b)
	}
	n, err := w.transport.Receive(b)
	if n == 0 && err == nil {
		err = io.ErrNoProgress
	}
	return n, err
}

func (w *wire) Write(b []byte) (int, error) {
	if w.transport == nil {
		return w.Conn.Write(b)
	}
	w.stream.mu.Lock()
	defer w.stream.mu.Unlock()
	w.stream.sealed = append(w.stream.sealed, b...)
	return len(b), nil
}

// Close is called by crypto/tls after a fault. The mover of the bytes closes the connection.
func (w *wire) Close() error { return nil }

// SetWriteDeadline has no meaning, for Write does not wait.
func (w *wire) SetWriteDeadline(time.Time) error { return nil }

// IsTLS reports whether the first bytes of a client begin a handshake.
func IsTLS(b []byte) bool { return len(b) > 0 && b[0] == 0x16 }
