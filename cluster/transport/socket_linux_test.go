package transport

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
)

// waiting reads a socket as the reader goroutine does.
type waiting struct{ socket }

func (w waiting) Read(b []byte) (int, error) {
	for {
		w.allow(len(b))
		if n, err := w.socket.Read(b); !isEmpty(err) {
			return n, err
		}
		w.awaitInput()
	}
}

// A socket reports what net.Conn would: bytes, EOF, a reset and a local close.
func TestSocketRead(t *testing.T) {
	for name, c := range map[string]struct {
		then func(own socket, other *net.TCPConn) error
		want error
	}{
		"the end": {func(_ socket, other *net.TCPConn) error { return other.Close() }, io.EOF},
		"a reset": {func(_ socket, other *net.TCPConn) error { return errors.Join(other.SetLinger(0), other.Close()) },
			syscall.ECONNRESET},
		"closed": {func(own socket, _ *net.TCPConn) error { return own.Close() }, net.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			conn, other := connected(t)
			own, got := waiting{detach(conn)}, make([]byte, 5)
			defer own.free()
			if _, err := other.Write([]byte("hello")); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(own, got); err != nil || string(got) != "hello" {
				t.Fatalf("read %q, %v", got, err)
			}
			done := make(chan error)
			go func() { done <- c.then(own, other) }()
			if n, err := own.Read(got); n != 0 || !errors.Is(err, c.want) {
				t.Errorf("read %d bytes, %v; want %v", n, err, c.want)
			}
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestCloseEndsAWriteToAPeerThatDoesNotRead(t *testing.T) {
	conn, other := connected(t)
	own := detach(conn)
	defer own.free()
	done := make(chan error)
	go func() {
		_, err := own.Write(make([]byte, 64<<20))
		done <- err
	}()
	if _, err := io.CopyN(io.Discard, other, 1<<20); err != nil {
		t.Fatal(err)
	}
	own.Close()
	if err := <-done; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the write ended with %v", err)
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
