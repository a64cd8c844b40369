package frontend

import (
	"golang.org/x/sys/unix"

	"github.com/kindredkv/kindred/internal/mem"
)

// A large argument is received aside, on a goroutine of its own: the kernel has to give the memory for it, which is copied as it grows,
// and the loop would have nothing left for the others.
//
// While a connection is aside its input belongs to that goroutine. The loop takes note of events, and does not close the descriptor,
// whose number could be another connection's at once; everything else goes on.

const (
	// asideFrom is the size of a command in progress from which on the rest is received aside.
	asideFrom = 256 << 10
	// asideMost bounds what is received before the loop looks at the limits.
	asideMost = 8 << 20
)

// aside is what came of receiving aside.
type aside struct {
	n, reads int
	err      unix.Errno
	more     bool // the kernel may have more, or the end
}

// receiveAside goes on receiving a command on another goroutine. actArrived is next.
func (l *loop) receiveAside(s *sock) {
	s.away, s.readable = true, false
	go func() {
		s.arrival = s.receiveMuch()
		l.post(task{s, actArrived})
	}()
}

// receiveMuch reads until the argument is complete or the socket is empty.
func (s *sock) receiveMuch() (a aside) {
	var turn mem.Turn
	for {
		room := s.in.room()
		n, err := readNow(s.fd, room)
		if err == unix.EINTR {
			continue
		}
		a.more = err == 0 && (n == 0 || n == min(len(room), longestCall))
		if n == 0 {
			if a.n == 0 {
				a.err = err
			}
			return a
		}
		s.in.filled(n)
		a.n += n
		a.reads++
		if !a.more || s.in.argumentArrived() || a.n >= asideMost {
			return a
		}
		turn.Pass(n)
	}
}

// arrived takes a connection back.
func (l *loop) arrived(s *sock) {
	s.away = false
	a := s.arrival
	if s.severed {
		l.close(s)
		return
	}
	s.readable = s.readable || a.more || s.ended
	l.counted.readMany(a.reads, a.n)
	// With nothing there, readable has what the loop was told since.
	if a.err != unix.EAGAIN && l.took(s, a.n, a.err) {
		l.after(s, s.advance())
	}
	l.read(s)
}
