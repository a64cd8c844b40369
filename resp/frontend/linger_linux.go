package frontend

import (
	"time"

	"golang.org/x/sys/unix"
)

// lingering is the state of a connection during a lingering close.
type lingering struct {
	until  int64 // deadline in Unix milliseconds
	active bool  // data has arrived since the last check
}

// linger shuts down the sending side of a connection that has nothing left to send, and discards further input.
func (l *loop) linger(s *loopConn) {
	if s.lingering != nil {
		return
	}
	s.closeNotify()
	if err := unix.Shutdown(s.fd, unix.SHUT_WR); err != nil {
		l.close(s)
		return
	}
	s.lingering = &lingering{until: l.now + maxLinger.Milliseconds()}
	s.scheduleLingerCheck()
	l.discard(s)
}

// scheduleLingerCheck arranges for the loop to call checkLinger after lingerQuiet.
func (s *loopConn) scheduleLingerCheck() {
	time.AfterFunc(lingerQuiet, func() { s.loop.post(task{s, actCheckLinger}) })
}

// checkLinger closes a lingering connection that has sent nothing since the last check, or whose deadline has passed.
// It reads first, because a busy loop may not have seen the socket's latest event yet.
func (l *loop) checkLinger(s *loopConn) {
	if !s.closed && !s.lingering.active {
		s.readable = true
		l.discard(s)
	}
	switch {
	case s.closed:
	case !s.lingering.active, l.now >= s.lingering.until:
		l.close(s)
	default:
		s.lingering.active = false
		s.scheduleLingerCheck()
	}
}

// discard reads and drops input, and closes the connection at EOF.
func (l *loop) discard(s *loopConn) {
	for i := 0; s.readable && !s.closed && !s.closePending; i++ {
		if i == maxReadsPerRound {
			l.readLater(s)
			return
		}
		n, err := readNow(s.fd, l.memory.chunk().space())
		switch {
		case err == unix.EAGAIN:
			s.readable = false
		case err == unix.EINTR:
		case err != 0, n == 0:
			l.close(s)
		default:
			s.lingering.active = true
			s.countReads(1, n)
		}
	}
}
