package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// A receiver reports what net.Conn would: bytes, EOF, a reset, the deadline and a local close.
func TestReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		then func(own, other *net.TCPConn) error
		want error
	}{
		"the end": {func(_, other *net.TCPConn) error { return other.Close() }, io.EOF},
		"a reset": {func(_, other *net.TCPConn) error { return errors.Join(other.SetLinger(0), other.Close()) },
			syscall.ECONNRESET},
		"the deadline": {func(own, _ *net.TCPConn) error { return own.SetDeadline(time.Now()) },
			os.ErrDeadlineExceeded},
		"closed": {func(own, _ *net.TCPConn) error { return own.Close() }, net.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			own, other := connected(t)
			from, got := receiverOf(own), make([]byte, 5)
			if _, err := other.Write([]byte("hello")); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(from, got); err != nil || string(got) != "hello" {
				t.Fatalf("read %q, %v", got, err)
			}
			done := make(chan error)
			go func() { done <- c.then(own, other) }()
			if n, err := from.Read(got); n != 0 || !errors.Is(err, c.want) {
				t.Errorf("read %d bytes, %v; want %v", n, err, c.want)
			}
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

// connected are the two ends of a connection over loopback.
func connected(t *testing.T) (one, other *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if one, err = net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { one.Close() })
	if other, err = listener.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { other.Close() })
	return one, other
}
