package tlsstream

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// ErrAgain reports that a read or write would block, like EAGAIN.
var ErrAgain error = again{}

// again is a temporary net.Error, after which a tls.Conn can still be read.
type again struct{}

func (again) Error() string   { return "nothing can be moved now" }
func (again) Timeout() bool   { return true }
func (again) Temporary() bool { return true }

// Transport carries a Stream's encrypted bytes. Receive returns ErrAgain or another temporary error if no data is
// available, and io.EOF at the end of the stream. Send may write only a part of b.
type Transport interface {
	Receive(b []byte) (int, error)
	Send(b []byte) (int, error)
}

// Stream is a TLS connection after its handshake. One goroutine may read while another writes.
type Stream struct {
	tls  *tls.Conn
	wire *wire

	// MaxKeptBuffer is the capacity of the largest output buffer that is reused.
	MaxKeptBuffer int
	inFlight      int // plaintext bytes that are encrypted but not yet reported as written

	mu         sync.Mutex // guards the fields below: a Read may write TLS messages too
	ciphertext []byte     // pending output, of which the first sent bytes are written
	sent       int
}

// maxEncrypt bounds the bytes encrypted per Write, and thereby the output buffered for a full socket.
const maxEncrypt = 64 << 10

// Handshake performs the server side of a TLS handshake over nc. hello holds any bytes already read from nc. The caller
// must then call Use to set the transport for further traffic.
func Handshake(nc net.Conn, hello []byte, config *tls.Config, timeout time.Duration) (*Stream, error) {
	w := &wire{Conn: nc, early: hello}
	return runHandshake(nc, w, tls.Server(w, config), timeout)
}

// ClientHandshake is the client side of Handshake.
func ClientHandshake(nc net.Conn, config *tls.Config, timeout time.Duration) (*Stream, error) {
	w := &wire{Conn: nc}
	return runHandshake(nc, w, tls.Client(w, config), timeout)
}

func runHandshake(nc net.Conn, w *wire, conn *tls.Conn, timeout time.Duration) (*Stream, error) {
	s := &Stream{tls: conn, wire: w, MaxKeptBuffer: 4 << 10}
	w.stream = s
	if err := nc.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := s.tls.Handshake(); err != nil {
		return nil, err
	}
	return s, nc.SetDeadline(time.Time{})
}

// InFlight returns how many bytes beyond those reported by Write may have reached the peer: they are encrypted and
// partly sent. It must not be called concurrently with Write.
func (s *Stream) InFlight() int { return s.inFlight }

// Key exports keying material that only the two ends of this connection know (RFC 5705). A proxy that terminates TLS
// has two connections with different keys.
func (s *Stream) Key(label string) ([]byte, error) {
	state := s.tls.ConnectionState()
	return state.ExportKeyingMaterial(label, nil, 32)
}

// Use sets the transport for the traffic after the handshake.
func (s *Stream) Use(t Transport) { s.wire.transport = t }

// Read returns decrypted data. If none is available, it returns ErrAgain or the transport's own temporary error.
func (s *Stream) Read(b []byte) (int, error) {
	n, err := s.tls.Read(b)
	if n > 0 {
		return n, nil // with TLS 1.2, the last data may come with the end of the stream, which the next Read repeats
	}
	return 0, err
}

// Write encrypts and sends a prefix of b, and returns its length. If the socket is full, it returns the transport's
// temporary error, and the next Write must start with the same unwritten bytes.
func (s *Stream) Write(b []byte) (int, error) {
	if s.inFlight == 0 {
		if err := s.flush(); err != nil { // pending TLS control messages
			return 0, err
		}
		n := min(len(b), maxEncrypt)
		if _, err := s.tls.Write(b[:n]); err != nil {
			return 0, err
		}
		s.inFlight = n
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	n := min(s.inFlight, len(b))
	s.inFlight -= n
	return n, nil
}

// flush sends the buffered ciphertext.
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

// unsent records that n more bytes were sent, and returns the remaining ciphertext.
func (s *Stream) unsent(n int) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent += n
	if s.sent == len(s.ciphertext) {
		s.ciphertext, s.sent = s.ciphertext[:0], 0
		if cap(s.ciphertext) > s.MaxKeptBuffer {
			s.ciphertext = nil
		}
	}
	return s.ciphertext[s.sent:]
}

// End sends the close_notify alert, as far as the socket accepts it.
func (s *Stream) End() {
	if s.flush() == nil && s.tls.CloseWrite() == nil {
		_ = s.flush()
	}
}

// wire is the net.Conn that crypto/tls sees.
type wire struct {
	net.Conn            // during the handshake
	early     []byte    // bytes read before the handshake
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
	w.stream.ciphertext = append(w.stream.ciphertext, b...)
	return len(b), nil
}

// Close does nothing. crypto/tls may call it after an error, but the transport's owner closes the socket.
func (w *wire) Close() error { return nil }

// SetWriteDeadline does nothing, because Write does not block after the handshake.
func (w *wire) SetWriteDeadline(time.Time) error { return nil }

// IsTLS reports whether a client's first bytes start a TLS handshake record.
func IsTLS(b []byte) bool { return len(b) > 0 && b[0] == 0x16 }
