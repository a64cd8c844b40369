package tlsstream

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Conn is a connection that may speak TLS. Its first Read finds out, unless it must. A Write that has timed out can be repeated, with the
// bytes that it did not take.
type Conn struct {
	net.Conn
	config   func() *tls.Config
	must     bool
	patience time.Duration

	begin  sync.Once
	failed error
	stream *Stream // nil for a client that speaks in the clear, or has said nothing
	early  []byte  // what it said first

	mu     sync.Mutex   // orders writes
	readBy atomic.Value // the deadline of reads, a time.Time: the handshake has its own
}

// NewConn is a connection that must speak TLS, or, without must, may.
func NewConn(nc net.Conn, config func() *tls.Config, must bool, patience time.Duration) *Conn {
	return &Conn{Conn: nc, config: config, must: must, patience: patience}
}

// Handshake finds out what the client speaks, and does the handshake.
func (c *Conn) Handshake() error {
	c.begin.Do(func() {
		var hello []byte
		if !c.must {
			first := make([]byte, 512)
			n, err := c.Conn.Read(first)
			if err != nil {
				c.failed = err
				return
			}
			if hello = first[:n]; !IsTLS(hello) {
				c.early = hello
				return
			}
		}
		if c.stream, c.failed = Handshake(c.Conn, hello, c.config(), c.patience); c.failed != nil {
			return
		}
		c.stream.Use(direct{c.Conn})
		if by, ok := c.readBy.Load().(time.Time); ok {
			c.failed = c.Conn.SetReadDeadline(by)
		}
	})
	return c.failed
}

// Sealed reports whether the client speaks TLS. It waits until that is known.
func (c *Conn) Sealed() bool { return c.Handshake() == nil && c.stream != nil }

// Shown are the certificates that the client has shown, its own first. Whether they are to be trusted depends on Config.
func (c *Conn) Shown() []*x509.Certificate {
	if !c.Sealed() {
		return nil
	}
	return c.stream.tls.ConnectionState().PeerCertificates
}

// SetReadDeadline is net.Conn's.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.readBy.Store(t)
	return c.Conn.SetReadDeadline(t)
}

// SetDeadline is net.Conn's.
func (c *Conn) SetDeadline(t time.Time) error {
	c.readBy.Store(t)
	return c.Conn.SetDeadline(t)
}

// Read is net.Conn's.
func (c *Conn) Read(b []byte) (int, error) {
	if err := c.Handshake(); err != nil {
		return 0, err
	}
	switch {
	case c.stream != nil:
		return c.stream.Read(b)
	case len(c.early) > 0:
		n := copy(b, c.early)
		c.early = c.early[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// Write is net.Conn's. What is written to a client that need not speak TLS, before it has said anything, is in the clear.
func (c *Conn) Write(b []byte) (n int, err error) {
	if c.must {
		if err := c.Handshake(); err != nil {
			return 0, err
		}
	}
	if c.stream == nil {
		return c.Conn.Write(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for n < len(b) && err == nil {
		var took int
		took, err = c.stream.Write(b[n:])
		n += took
	}
	return n, err
}

// CloseWrite ends the sending side.
func (c *Conn) CloseWrite() error {
	c.Farewell()
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}

// Farewell tells the client that nothing more comes. Nothing may be written at the same time.
func (c *Conn) Farewell() {
	if c.stream != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		_ = c.Conn.SetWriteDeadline(time.Now().Add(farewellPatience))
		c.stream.End()
	}
}

// farewellPatience is how long a client is waited for that does not read.
const farewellPatience = 10 * time.Millisecond

// direct is a transport that waits.
type direct struct{ nc net.Conn }

func (d direct) Receive(b []byte) (int, error) { return d.nc.Read(b) }
func (d direct) Send(b []byte) (int, error)    { return d.nc.Write(b) }

// Listener gives connections that may speak TLS, or must.
type Listener struct {
	net.Listener
	Config   func() *tls.Config
	Must     bool
	Patience time.Duration
}

// Accept is net.Listener's.
func (l *Listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return NewConn(nc, l.Config, l.Must, l.Patience), nil
}
