package transport

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

// tcpSocket is a TCP socket that the Go runtime's poller does not watch. That poller would wake an idle thread for
// every message, although an event loop reads it.
//
// Its system calls never block, so they are made raw: notifying the scheduler would cost more than most of them take.
type tcpSocket struct {
	net.Conn  // closed; provides the addresses
	fd        int
	allowance int // owned by the reader

	mu     sync.RWMutex // guards closed; fd is used under the read lock, so that it is not freed meanwhile
	closed bool
}

// rawOf returns nil unless conn is an open TCP connection.
func rawOf(conn net.Conn) syscall.RawConn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// detach moves a TCP connection into a socket, and closes conn. If it returns nil, conn remains usable.
func detach(conn net.Conn) socket {
	raw := rawOf(conn)
	if raw == nil {
		return nil
	}
	limitBuffers(conn)
	s := &tcpSocket{Conn: conn}
	var err error
	closed := raw.Control(func(fd uintptr) { s.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if closed != nil || err != nil {
		return nil
	}
	conn.Close()
	return s
}

func (s *tcpSocket) descriptor() int { return s.fd }
func (s *tcpSocket) allow(bytes int) { s.allowance = bytes }
func (s *tcpSocket) awaitInput()     { s.await(unix.POLLIN) }
func (s *tcpSocket) free()           { unix.Close(s.fd) }

// Close ends the connection, which wakes everything that waits for the socket.
func (s *tcpSocket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	s.closed = true
	return unix.Shutdown(s.fd, unix.SHUT_RDWR)
}

// Read implements socket. b must not be empty.
func (s *tcpSocket) Read(b []byte) (int, error) {
	if s.allowance <= 0 {
		return 0, tlsstream.ErrAgain
	}
	n, err := s.transfer(unix.SYS_RECVFROM, b, 0)
	s.allowance -= n
	if n < len(b) {
		s.allowance = 0 // a short read has emptied the socket
	}
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write blocks until the socket has accepted all of b.
func (s *tcpSocket) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var sent int
		sent, err = s.send(b[n:])
		n += sent
		if sent == 0 && err == nil {
			s.await(unix.POLLOUT)
		}
	}
	return n, err
}

func (s *tcpSocket) send(b []byte) (int, error) {
	n, err := s.transfer(unix.SYS_SENDTO, b[:min(len(b), writePiece)], unix.MSG_NOSIGNAL)
	if err == tlsstream.ErrAgain {
		err = nil
	}
	return n, err
}

// transfer receives or sends once.
func (s *tcpSocket) transfer(call uintptr, b []byte, flags uintptr) (int, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return 0, net.ErrClosed
	}
	n, _, err := unix.RawSyscall6(call, uintptr(s.fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags, 0, 0)
	switch err {
	case 0:
		return int(n), nil
	case unix.EAGAIN, unix.EINTR:
		return 0, tlsstream.ErrAgain
	default:
		return 0, err
	}
}

// pollPause is how long await sleeps if it cannot use the poller, as when the process is out of descriptors.
const pollPause = time.Millisecond

// await parks the goroutine until the socket has an event or is closed. It may return early.
func (s *tcpSocket) await(event int16) {
	if err := s.park(event); err != nil && err != net.ErrClosed {
		time.Sleep(pollPause)
	}
}

// park has the runtime's poller watch a duplicate of the socket until the event.
func (s *tcpSocket) park(event int16) error {
	fd, err := s.duplicate()
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fd), "peer")
	defer file.Close()
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	ready := func(uintptr) bool {
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: event}}, 0)
		return n != 0
	}
	if event == unix.POLLIN {
		return raw.Read(ready)
	}
	return raw.Write(ready)
}

func (s *tcpSocket) duplicate() (int, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return 0, net.ErrClosed
	}
	return unix.FcntlInt(uintptr(s.fd), unix.F_DUPFD_CLOEXEC, 0)
}
