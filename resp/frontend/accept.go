package frontend

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"
)

// Serve accepts connections from l until it fails, and returns the error: ErrServerClosed after Shutdown. Serve owns l
// and closes it.
func (s *Server) Serve(l net.Listener, p Persona) error {
	defer l.Close()
	accept := func() error { return s.acceptOne(l, p) }
	source := io.Closer(l)
	if acceptToLoop, file := s.acceptToLoops(l, p); acceptToLoop != nil {
		accept, source = acceptToLoop, file
		defer file.Close()
		l.Close()
	}
	if !s.track(source) {
		return ErrServerClosed
	}
	defer s.untrack(source)
	for pause := time.Duration(0); ; {
		err := accept()
		switch {
		case err == nil:
			pause = 0
		case s.isClosed():
			return ErrServerClosed
		case errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrClosed):
			return err
		default:
			// The error may be temporary, such as running out of file descriptors. Back off and retry.
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.logger.Warn("accepting a client connection", "error", err)
			s.wait(pause)
		}
	}
}

// acceptOne accepts one connection and serves it on its own goroutine.
func (s *Server) acceptOne(l net.Listener, p Persona) error {
	nc, err := l.Accept()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nc.Close()
	}
	s.work.Go(func() { s.ServeConn(nc, p) })
	return nil
}

func (s *Server) track(l io.Closer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.listeners[l] = struct{}{}
	}
	return !s.closed
}

func (s *Server) untrack(l io.Closer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.listeners, l)
}

func (s *Server) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// wait sleeps for d, or until Shutdown has closed the last connection.
func (s *Server) wait(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-s.idle:
	}
}

// refusal returns the protected-mode error for a connection from remote, or "" if the connection is allowed.
func (s *Server) refusal(network, remote string) string {
	l := s.limits.Load()
	if !l.ProtectedMode || l.NeedsAuth || isLocal(network, remote) {
		return ""
	}
	return "-" + errProtected + "\r\n"
}

// isLocal reports whether addr is on this machine. Addresses of unknown networks, such as simulated ones, are not.
func isLocal(network, addr string) bool {
	if !strings.HasPrefix(network, "tcp") {
		return network == "unix" || network == "pipe"
	}
	ap, err := netip.ParseAddrPort(addr)
	return err == nil && ap.Addr().Unmap().IsLoopback()
}
