package frontend

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/kindredkv/kindred/internal/testkit"
	"github.com/kindredkv/kindred/internal/tlsstream"
)

// overTLS runs a test with both drivers over TLS.
func overTLS(t *testing.T, change func(*Limits), test func(t *testing.T, h *tester, dial func() *client)) {
	for name, loops := range drivers {
		t.Run(name+" with TLS", func(t *testing.T) {
			tlsListener, trust := tlsListener(t, true)
			h, addr := start(t, loops, tlsListener, change)
			test(t, h, func() *client { return connectTLS(t, addr, trust) })
		})
	}
}

// tlsListener returns a listener with a certificate, and a client configuration that trusts it.
func tlsListener(t *testing.T, must bool) (*tlsstream.Listener, *tls.Config) {
	t.Helper()
	cert, roots := testkit.Certificate(t, "127.0.0.1")
	config := &tls.Config{Certificates: []tls.Certificate{cert}}
	return &tlsstream.Listener{
		Config: func() *tls.Config { return config }, Must: must, HandshakeTimeout: testTimeout,
	}, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
}

func connectTLS(t testing.TB, addr string, trust *tls.Config) *client {
	t.Helper()
	c := connect(t, addr)
	conn := tls.Client(c.Conn, trust)
	c.Conn, c.r = conn, bufio.NewReader(conn)
	return c
}

// TestTLS sends and takes values of all lengths, more than the sockets hold too, in pipelines and one by one.
func TestTLS(t *testing.T) {
	overTLS(t, nil, func(t *testing.T, _ *tester, dial func() *client) {
		c := dial()
		for _, size := range []int{0, 1, 16 << 10, 100_000, 9 << 20} {
			value := bytes.Repeat([]byte("0123456789"), size/10+1)[:size]
			go c.send("PING\r\n*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\nLATER x\r\n", size, value)
			time.Sleep(time.Millisecond) // let replies queue up occasionally
			c.expect(fmt.Sprintf("+PONG\r\n$%d\r\n%s\r\n$1\r\nx\r\n", size, value))
		}
		c.send("QUIT\r\n")
		c.expectEnd("+OK\r\n")
		if _, err := c.Read(make([]byte, 1)); err == nil || err.Error() != "EOF" {
			t.Errorf("the end was not told: %v", err)
		}
	})
}

func TestCommandsBeforeTheEndOfTLS(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for name, loops := range drivers {
			t.Run(name+" with "+tls.VersionName(version), func(t *testing.T) {
				tlsListener, trust := tlsListener(t, true)
				trust.MaxVersion = version
				h, addr := start(t, loops, tlsListener, nil)
				c := connectTLS(t, addr, trust)
				c.send("HOLD a\r\n")
				await(t, h.held)
				c.send("PING\r\n") // the server reads this and the close_notify at once
				if err := c.Conn.(*tls.Conn).CloseWrite(); err != nil {
					t.Fatal(err)
				}
				h.release <- struct{}{}
				c.expectEnd("$1\r\na\r\n+PONG\r\n")
			})
		}
	}
}

// TestSlowReadersWithTLS has replies wait in many pieces, while others are served.
func TestSlowReadersWithTLS(t *testing.T) {
	overTLS(t, nil, func(t *testing.T, _ *tester, dial func() *client) {
		slow, other := dial(), dial()
		const replies, size = 40, 300_001
		want := fmt.Sprintf("$%d\r\n%s\r\n", size, bytes.Repeat([]byte("x"), size))
		for range replies {
			slow.send("BIG %d\r\nPING\r\n", size)
		}
		other.send("PING\r\n")
		other.expect("+PONG\r\n")
		for range replies {
			slow.expect(want)
			slow.expect("+PONG\r\n")
		}
	})
}

// TestEitherTLSOrNot has clients of both kinds at one port, and some that are neither.
func TestEitherTLSOrNot(t *testing.T) {
	for name, loops := range drivers {
		t.Run(name, func(t *testing.T) {
			tlsListener, trust := tlsListener(t, false)
			h, addr := start(t, loops, tlsListener, nil)
			clear, secret := connect(t, addr), connectTLS(t, addr, trust)
			for range 3 {
				for _, c := range []*client{clear, secret} {
					c.send("PING\r\nLATER x\r\n")
					c.expect("+PONG\r\n$1\r\nx\r\n")
				}
			}
			broken := connect(t, addr)
			broken.send("\x16\x03\x01 this is no handshake")
			broken.Close()
			// it does not trust the certificate
			untrusting := tls.Client(connect(t, addr).Conn, &tls.Config{ServerName: "127.0.0.1"})
			if err := untrusting.Handshake(); err == nil {
				t.Error("a certificate of nobody is trusted")
			}
			clear.Close()
			secret.Close()
			await(t, h.closed)
			await(t, h.closed)
		})
	}
}

// TestMustBeTLS checks that plaintext clients are refused, and that a client that sends nothing blocks nobody.
func TestMustBeTLS(t *testing.T) {
	overTLS(t, nil, func(t *testing.T, _ *tester, dial func() *client) {
		c := dial()
		addr := c.RemoteAddr().String()
		silent, clear := connect(t, addr), connect(t, addr)
		clear.send("PING\r\n")
		got := make([]byte, 100)
		if n, _ := clear.Read(got); bytes.Contains(got[:n], []byte("PONG")) {
			t.Error("a client in the clear is served")
		}
		c.send("PING\r\n")
		c.expect("+PONG\r\n")
		_ = silent.Conn.(*net.TCPConn).CloseWrite()
	})
}
