package transport

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestIsNear(t *testing.T) {
	for micros, want := range map[uint32]bool{0: false, 10: true, 250: true, 1000: false, 1<<32 - 1: false} {
		if got := isNear(micros); got != want {
			t.Errorf("a round trip of %d µs is near: %v", micros, got)
		}
	}
}

// TestUnreadBytes: the kernel holds a bounded number of bytes of a near peer, and as many as it likes of a far one.
func TestUnreadBytes(t *testing.T) {
	listener, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	// The helper returns a new connection's buffer size after a change, and whether the peer counts as near. A busy
	// machine may make it far.
	look := func(change func(net.Conn)) (buffer int, near bool) {
		conn, err := TCP{}.Dial(t.Context(), listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		change(conn)
		raw, err := conn.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		if err := raw.Control(func(fd uintptr) {
			buffer, _ = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF)
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			near = err == nil && isNear(info.Min_rtt)
		}); err != nil {
			t.Fatal(err)
		}
		return buffer, near
	}
	got, near := look(func(conn net.Conn) {
		limitBuffers(conn)
	})
	want, _ := look(func(conn net.Conn) {
		if near {
			_ = conn.(*net.TCPConn).SetReadBuffer(unreadBytes) // which the kernel doubles and bounds
		}
	})
	if got != want {
		t.Errorf("near: %v; a buffer of %d bytes, want %d", near, got, want)
	}
}
