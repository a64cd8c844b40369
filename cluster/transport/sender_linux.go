package transport

import (
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// unsentBytes limits the data that the kernel buffers beyond what it can send at once. Unlimited, it buffers megabytes
// on a fast link, and a short frame would wait for all of them.
const unsentBytes = 256 << 10

// unreadBytes is roughly the receive buffer for a nearby peer. By default the kernel buffers many megabytes, and a
// short frame waits until all are read. A distant peer needs the large buffer to fill the link.
const unreadBytes = 256 << 10

// isNear reports whether unreadBytes covers the round-trip time, in microseconds, at 1 GB/s. 0 means that the time is
// unknown.
func isNear(roundTrip uint32) bool { return roundTrip > 0 && roundTrip <= unreadBytes/1000 }

// sender writes to a socket without blocking.
type sender struct {
	raw  syscall.RawConn
	call func(fd uintptr) bool // s.write, allocated once

	b   []byte // in
	n   int    // out
	err error
}

// newSender returns nil if the connection is not a socket.
func newSender(conn net.Conn) *sender {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	raw.Control(func(fd uintptr) {
		// Best effort: without these options frames only wait longer.
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentBytes)
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && isNear(info.Min_rtt) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, unreadBytes)
		}
	})
	s := &sender{raw: raw}
	s.call = s.write
	return s
}

// send writes as much of b as the socket accepts without blocking. Only one goroutine may call it at a time.
func (s *sender) send(b []byte) (int, error) {
	s.b, s.n, s.err = b[:min(len(b), writePiece)], 0, nil
	if err := s.raw.Write(s.call); err != nil {
		return 0, err
	}
	s.b = nil
	return s.n, s.err
}

// write makes a raw system call: notifying the scheduler would cost more than most of these calls take.
func (s *sender) write(fd uintptr) bool {
	n, _, err := syscall.RawSyscall(syscall.SYS_WRITE, fd, uintptr(unsafe.Pointer(&s.b[0])), uintptr(len(s.b)))
	switch err {
	case 0:
		s.n = int(n)
	case syscall.EAGAIN, syscall.EINTR:
	default:
		s.err = err
	}
	return true
}
