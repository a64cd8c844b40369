package frontend

import (
	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/internal/mem"
)

// A large argument is received in the background, on its own goroutine. Faulting in its memory and copying it as the
// buffer grows would otherwise starve the loop's other connections.
//
// During a background read the connection's input belongs to that goroutine. The loop records events but defers closing
// the descriptor, whose number could be reused by another connection at once. Everything else continues as usual.

const (
	// backgroundReadMin is the size of a partial command at which reading moves to the background.
	backgroundReadMin = 256 << 10
	// backgroundReadMax bounds the bytes of one background read, so that the loop can check the limits.
	backgroundReadMax = 8 << 20
)

// backgroundResult is the outcome of a background read.
type backgroundResult struct {
	n, reads int
	err      unix.Errno
	more     bool // the socket may have more data, or EOF
}

// startBackgroundRead continues receiving a command on another goroutine, which posts actReadDone when it is done.
func (l *loop) startBackgroundRead(s *loopConn) {
	s.inBackground, s.readable = true, false
	go func() {
		s.background = s.readLarge()
		l.post(task{s, actReadDone})
	}()
}

// readLarge reads until the current argument is complete, the socket is empty, or backgroundReadMax is reached.
func (s *loopConn) readLarge() (a backgroundResult) {
	var yield mem.Yielder
	for {
		space := s.in.space()
		n, err := readNow(s.fd, space)
		if err == unix.EINTR {
			continue
		}
		a.more = err == 0 && (n == 0 || n == min(len(space), maxSyscallBytes))
		if n == 0 {
			if a.n == 0 {
				a.err = err
			}
			return a
		}
		s.in.filled(n)
		a.n += n
		a.reads++
		if !a.more || s.in.argumentArrived() || a.n >= backgroundReadMax {
			return a
		}
		yield.Add(n)
	}
}

// finishBackgroundRead returns a connection to the loop after a background read.
func (l *loop) finishBackgroundRead(s *loopConn) {
	s.inBackground = false
	a := s.background
	if s.closePending {
		l.close(s)
		return
	}
	s.readable = s.readable || a.more || s.ended
	s.countReads(a.reads, a.n)
	// After EAGAIN, leave readable alone: it reflects the events that arrived since the read.
	if a.err != unix.EAGAIN {
		if l.checkRead(s, a.n, a.err) {
			l.afterAdvance(s, s.advance())
		}
	}
	l.read(s)
}
