package tlsstream

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Conn is a server-side connection on which TLS is optional or required. If it is optional, the first Read detects it.
// Unlike with tls.Conn, a Write that has timed out can be retried with the unwritten bytes.
type Conn struct {
	net.Conn
	config  func() *tls.Config
	must    bool
	timeout time.Duration

	begin  sync.Once
	err    error
	stream *Stream // nil for plaintext, and before the handshake
	early  []byte  // plaintext read while detecting TLS

	mu           sync.Mutex   // serializes writes
	readDeadline atomic.Value // the caller's read deadline (time.Time), restored after the handshake
}

// NewConn wraps nc. TLS is required if must is true, and optional otherwise. timeout bounds the handshake.
func NewConn(nc net.Conn, config func() *tls.Config, must bool, timeout time.Duration) *Conn {
	return &Conn{Conn: nc, config: config, must: must, timeout: timeout}
}

// Handshake detects whether the client uses TLS and, if so, performs the handshake. Later calls return the same result.
func (c *Conn) Handshake() error {
	c.begin.Do(func() {
		var hello []byte
		if !c.must {
			first := make([]byte, 512)
			n, err := c.Conn.Read(first)
			if err != nil {
				c.err = err
				return
			}
			hello = first[:n]
			if !IsTLS(hello) {
				c.early = hello
				return
			}
		}
		c.stream, c.err = Handshake(c.Conn, hello, c.config(), c.timeout)
		if c.err != nil {
			return
		}
		c.stream.Use(blockingTransport{c.Conn})
		if by, ok := c.readDeadline.Load().(time.Time); ok {
			c.err = c.Conn.SetReadDeadline(by)
		}
	})
	return c.err
}

// IsEncrypted reports whether the client uses TLS. It blocks until that is known.
func (c *Conn) IsEncrypted() bool { return c.Handshake() == nil && c.stream != nil }

// PeerCertificates returns the client's certificate chain, leaf first. Whether it has been verified depends on the
// tls.Config.
func (c *Conn) PeerCertificates() []*x509.Certificate {
	if !c.IsEncrypted() {
		return nil
	}
	return c.stream.tls.ConnectionState().PeerCertificates
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.readDeadline.Store(t)
	return c.Conn.SetReadDeadline(t)
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	c.readDeadline.Store(t)
	return c.Conn.SetDeadline(t)
}

// Read implements net.Conn.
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

// Write implements net.Conn. If TLS is optional and the client has sent nothing yet, b is sent in plaintext.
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

// CloseWrite shuts down the sending side.
func (c *Conn) CloseWrite() error {
	c.CloseNotify()
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}

// CloseNotify sends the TLS close_notify alert. It must not be called concurrently with Write.
func (c *Conn) CloseNotify() {
	if c.stream != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		_ = c.Conn.SetWriteDeadline(time.Now().Add(closeNotifyTimeout))
		c.stream.End()
	}
}

// closeNotifyTimeout bounds how long CloseNotify waits for a client that does not read.
const closeNotifyTimeout = 10 * time.Millisecond

// blockingTransport is a Transport over a net.Conn.
type blockingTransport struct{ nc net.Conn }

func (d blockingTransport) Receive(b []byte) (int, error) { return d.nc.Read(b) }
func (d blockingTransport) Send(b []byte) (int, error)    { return d.nc.Write(b) }

// Listener accepts connections on which TLS is optional or, if Must is set, required.
type Listener struct {
	net.Listener
	Config           func() *tls.Config
	Must             bool
	HandshakeTimeout time.Duration
}

// Accept implements net.Listener. It returns a *Conn.
func (l *Listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return NewConn(nc, l.Config, l.Must, l.HandshakeTimeout), nil
}
