package transport

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// receiver reads a socket as net.Conn does, but without telling the scheduler of the call. In a process that was idle a call that tells wakes the runtime's
// monitor, which then wakes itself fifty times in the next milliseconds.
type receiver struct {
	raw  syscall.RawConn
	call func(fd uintptr) bool // r.read, made once

	b   []byte // in
	n   int    // out
	err error
}

// receiverOf is the connection itself when it is no socket.
func receiverOf(conn net.Conn) io.Reader {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	r := &receiver{raw: raw}
	r.call = r.read
	return r
}

// Read waits until there are bytes, or the deadline of the connection is over. One goroutine at a time may call it.
func (r *receiver) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	r.b, r.n, r.err = b[:min(len(b), readBuffer)], 0, nil
	err := r.raw.Read(r.call)
	r.b = nil
	if err != nil {
		return 0, err
	}
	return r.n, r.err
}

// read reports false when there is nothing yet.
func (r *receiver) read(fd uintptr) bool {
	for {
		n, _, err := syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&r.b[0])), uintptr(len(r.b)))
		switch {
		case err == syscall.EINTR:
			continue
		case err == syscall.EAGAIN:
			return false
		case err != 0:
			r.err = os.NewSyscallError("read", err)
		case n == 0:
			r.err = io.EOF
		default:
			r.n = int(n)
		}
		return true
	}
}
