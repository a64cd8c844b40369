package transport

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kindredkv/kindred/cluster/transport/memnet"
	"github.com/kindredkv/kindred/internal/testkit"
)

// tlsTransport returns just enough of a transport for startTLS.
func tlsTransport(t *testing.T, secret string) *Transport {
	t.Helper()
	own, err := identity()
	if err != nil {
		t.Fatal(err)
	}
	return &Transport{options: Options{Secret: []byte(secret), HandshakeTimeout: time.Second}, identity: own}
}

// join starts TLS on both ends of a connection and returns their errors.
func join(t *testing.T, dialer, acceptor *Transport, there, here net.Conn) (dialed, accepted net.Conn, errs [2]error) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if accepted, errs[1] = acceptor.startTLS(here, false, 0); errs[1] != nil {
			here.Close()
		}
	}()
	if dialed, errs[0] = dialer.startTLS(there, true, 0); errs[0] != nil {
		there.Close()
	}
	<-done
	return dialed, accepted, errs
}

func pipeOf(t *testing.T, n *memnet.Network, from, to string) (there, here net.Conn) {
	t.Helper()
	l, err := n.Host(to).Listen(to + ":1")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if there, err = n.Host(from).Dial(t.Context(), to+":1"); err == nil {
		here, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return there, here
}

// tapped is a connection that somebody listens to.
type tapped struct {
	net.Conn
	received *bytes.Buffer
}

func (c tapped) Write(b []byte) (int, error) {
	c.received.Write(b)
	return c.Conn.Write(b)
}

// An eavesdropper learns nothing, and a peer without the secret cannot connect.
func TestTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		there, here := pipeOf(t, n, "a", "b")
		var received bytes.Buffer
		dialed, accepted, errs := join(t, tlsTransport(t, "secret"), tlsTransport(t, "secret"),
			tapped{there, &received}, here)
		if errs != [2]error{} {
			t.Fatal(errs)
		}
		said := bytes.Repeat([]byte("a value that nobody else is to know. "), 10_000)
		go func() { _, _ = dialed.Write(said) }()
		got := make([]byte, len(said))
		if _, err := io.ReadFull(accepted, got); err != nil || !bytes.Equal(got, said) {
			t.Errorf("what arrives is other than what was said: %v", err)
		}
		if received.Len() < len(said) || bytes.Contains(received.Bytes(), said[:20]) {
			t.Error("it was said in the clear")
		}
		dialed.Close()
		accepted.Close()

		there, here = pipeOf(t, n, "a", "b")
		_, _, errs = join(t, tlsTransport(t, "secret"), tlsTransport(t, "other"), there, here)
		if !errors.Is(errs[1], refusal{reason: reasonSecret}) || errs[0] == nil {
			t.Errorf("another secret: %v", errs)
		}
	})
}

// TestManInTheMiddle passes on all that two nodes say to each other, over TLS connections of its own with each.
func TestManInTheMiddle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New()
		a, b, middle := tlsTransport(t, "secret"), tlsTransport(t, "secret"), tlsTransport(t, "")
		there, toMiddle := pipeOf(t, n, "a", "m")
		fromMiddle, here := pipeOf(t, n, "m", "b")
		go func() {
			left, errLeft := middle.tlsHandshake(toMiddle, false, time.Second)
			right, errRight := middle.tlsHandshake(fromMiddle, true, time.Second)
			if errLeft == nil && errRight == nil {
				go func() { _, _ = io.Copy(right, left) }()
				_, _ = io.Copy(left, right)
			}
			toMiddle.Close()
			fromMiddle.Close()
		}()
		_, _, errs := join(t, a, b, there, here)
		if errs[0] == nil || !errors.Is(errs[1], refusal{reason: reasonSecret}) {
			t.Errorf("nobody has noticed: %v", errs)
		}
	})
}

// TestCertificatesOfTheOperator: a peer whose certificate is not trusted is none, though it knows the secret.
func TestCertificatesOfTheOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		right, trusted := testkit.Certificate(t, "right")
		wrong, _ := testkit.Certificate(t, "wrong")
		showing := func(own tls.Certificate) *Transport {
			out := tlsTransport(t, "secret")
			out.options.Certificate = func() (tls.Certificate, *x509.CertPool) { return own, trusted }
			return out
		}
		for _, c := range []struct {
			name             string
			dialer, acceptor *Transport
			fits             bool
		}{
			{"both have one that is trusted", showing(right), showing(right), true},
			{"the dialer has another", showing(wrong), showing(right), false},
			{"the acceptor has another", showing(right), showing(wrong), false},
			{"the dialer has none of the operator", tlsTransport(t, "secret"), showing(right), false},
		} {
			n := memnet.New()
			there, here := pipeOf(t, n, "a", "b")
			_, _, errs := join(t, c.dialer, c.acceptor, there, here)
			if fits := errs[0] == nil && errs[1] == nil; fits != c.fits {
				t.Errorf("%s: %v", c.name, errs)
			}
			there.Close()
			here.Close()
		}
	})
}
