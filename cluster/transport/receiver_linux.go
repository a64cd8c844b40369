package transport

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// receiver reads a socket as net.Conn does, but with raw system calls that bypass the scheduler. In an idle process an
// ordinary system call wakes the runtime's sysmon thread, which then wakes fifty more times in the next few
// milliseconds.
type receiver struct {
	raw  syscall.RawConn
	call func(fd uintptr) bool // r.read, allocated once

	b   []byte // in
	n   int    // out
	err error
}

// receiverOf returns a receiver for conn, or conn itself if it is not a socket.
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

// Read waits for bytes or the connection's deadline. Only one goroutine may call it at a time.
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

// read returns false if no bytes are available yet.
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
