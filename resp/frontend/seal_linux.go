package frontend

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/internal/tlsstream"
)

// A client that speaks TLS has a goroutine for the handshake, which waits, and then a loop as any other, with a seal.Stream between the loop and the
// socket. Where a client may or may not speak TLS, its first bytes tell.

// shake does the handshake of a client, whose first bytes may have been read, and gives the connection to a loop.
func (set *loopSet) shake(s *Server, fd int, hello []byte, how *tlsstream.Listener, p Persona, of ends) {
	file := os.NewFile(uintptr(fd), "client")
	if !s.track(file) { // Shutdown closes it
		file.Close()
		return
	}
	s.work.Go(func() {
		defer file.Close()
		defer s.untrack(file)
		defer s.shaking.Add(-1)
		if s.shaking.Add(1) > int64(s.limits.Load().MaxClients) {
			s.rejected.Add(1)
			return
		}
		stream, err := tlsstream.Handshake(shaking{file, of}, hello, how.Config(), how.Patience)
		if err == nil {
			fd, err = duplicate(file)
		}
		if err != nil {
			s.logger.Debug("no TLS with a client", "client", of.remote, "error", err)
			return
		}
		set.admit(s, fd, p, of, stream, nil)
	})
}

// duplicate returns another descriptor of a file's socket, for the runtime watches that of the handshake.
func duplicate(file *os.File) (fd int, err error) {
	raw, err := file.SyscallConn()
	if err != nil {
		return 0, err
	}
	failed := raw.Control(func(old uintptr) { fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(failed, err)
}

// shaking is a socket as a net.Conn.
type shaking struct {
	*os.File
	of ends
}

func (c shaking) RemoteAddr() net.Addr { return tcpAddr(c.of.remote) }
func (c shaking) LocalAddr() net.Addr  { return tcpAddr(c.of.local) }

func tcpAddr(s string) net.Addr {
	ap, _ := netip.ParseAddrPort(s)
	return net.TCPAddrFromAddrPort(ap)
}

// reshake takes a connection whose client has begun a handshake from the loop. It comes back as another one.
func (l *loop) reshake(s *sock, how *tlsstream.Listener, hello []byte) {
	_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_DEL, s.fd, nil)
	l.socks[s.fd] = nil
	s.closed = true
	s.stop()
	s.hangUp()
	fd, hello := s.fd, bytes.Clone(hello)
	l.forget(s)
	l.server.driven.Load().shake(l.server, fd, hello, how, s.Persona, ends{"tcp", s.RemoteAddr, s.LocalAddr})
}

// socket moves the bytes of a connection that is sealed.
type socket struct{ s *sock }

func (t socket) Receive(b []byte) (int, error) {
	s := t.s
	if s.drained {
		return 0, tlsstream.ErrAgain
	}
	for {
		n, err := readNow(s.fd, b)
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			s.drained = true
			return 0, tlsstream.ErrAgain
		case err != 0:
			return 0, err
		case n == 0:
			return 0, io.EOF
		}
		// A read that did not fill the room has emptied the socket, but for the end of the stream.
		s.drained = n < min(len(b), longestCall) && !s.ended
		return n, nil
	}
}

func (t socket) Send(b []byte) (int, error) {
	n, err := writeNow(t.s.fd, b)
	switch err {
	case 0:
		return n, nil
	case unix.EAGAIN, unix.EINTR:
		return 0, tlsstream.ErrAgain
	default:
		return 0, err
	}
}

// receiveNow reads what a client has said. It never waits.
func (s *sock) receiveNow(b []byte) (int, unix.Errno) {
	if s.stream == nil {
		return readNow(s.fd, b)
	}
	n, err := s.stream.Read(b)
	if err == io.EOF {
		return 0, 0
	}
	return n, errnoOf(err)
}

// sendSome writes to a client what the socket takes. It never waits.
func (s *sock) sendSome(b []byte) (int, unix.Errno) {
	if s.stream == nil {
		return writeNow(s.fd, b)
	}
	n, err := s.stream.Write(b)
	return n, errnoOf(err)
}

// farewell tells a client that speaks TLS that nothing more comes.
func (s *sock) farewell() {
	if s.stream != nil && !s.broken {
		s.stream.End()
	}
}

func errnoOf(err error) unix.Errno {
	var errno unix.Errno
	switch {
	case err == nil:
		return 0
	case errors.Is(err, tlsstream.ErrAgain):
		return unix.EAGAIN
	case errors.As(err, &errno):
		return errno
	default:
		return unix.EPROTO // what came is no TLS
	}
}
