package frontend

import (
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Watch has an event loop serve a descriptor that is not a client's, such as a connection from another node. The loop
// calls ready in each round in which fd is readable, between Hold and Release and before it serves clients. ready must
// not block.
//
// Watch returns true when ready has returned false, or the loop has stalled or exited. ready is then not running, and
// is not called again. Watch returns false at once if no loop is available.
func (s *Server) Watch(fd int, ready func() bool) bool {
	set := s.activeLoops.Load()
	if set == nil {
		return false
	}
	all := &set.all[int(set.nextWatch.Add(1))%len(set.all)].watches
	w := &watch{fd: fd, ready: ready, ended: make(chan struct{})}
	if added := all.add(w); !added {
		return false
	}
	<-w.ended
	w.running.Wait()
	return true
}

// watch is one call of Watch.
type watch struct {
	fd      int
	ready   func() bool
	ended   chan struct{}  // closed when it is removed from its loop
	running sync.WaitGroup // counts a call of ready
}

// stallCheck is the interval at which a busy loop is checked. A round that spans two checks has stalled.
const stallCheck = 10 * time.Millisecond

// watches holds the watches of one loop.
//
// A slow command must not make this node look dead to the others, nor them to this node. So a timer checks that the
// loop advances, and ends all watches if it does not. Their callers then read for themselves until the round is over.
// The timer runs only while the loop has both work and watches.
type watches struct {
	epoll int
	steps atomic.Uint64 // beginnings and ends of rounds: odd during a round
	idle  atomic.Bool   // there are watches, and the next round must start the timer

	mu      sync.Mutex // guards the fields below
	byFD    map[int]*watch
	timer   *time.Timer
	checked uint64 // steps at the last check
	stalled uint64 // steps during the last round that stalled
	closed  bool
}

// beginRound and endRound enclose the loop's work.
func (a *watches) beginRound() {
	a.steps.Add(1)
	if a.idle.Load() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.startTimer()
	}
}

func (a *watches) endRound() { a.steps.Add(1) }

// nextRound is endRound and beginRound with no sleep between them.
func (a *watches) nextRound() { a.steps.Add(2) }

func inRound(steps uint64) bool { return steps%2 == 1 }

// startTimer schedules the next check. mu must be held.
func (a *watches) startTimer() {
	a.idle.Store(false)
	if a.timer == nil {
		a.timer = time.AfterFunc(stallCheck, a.check)
	} else {
		a.timer.Reset(stallCheck)
	}
}

// check ends all watches if the loop is in the same round as at the last check.
func (a *watches) check() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.byFD) == 0 {
		return
	}
	a.idle.Store(true) // before steps is read, so that a round that begins now is seen here or starts the timer
	switch steps := a.steps.Load(); {
	case steps != a.checked:
		a.checked = steps
		a.startTimer()
	case inRound(steps):
		a.stalled = steps
		a.removeAll()
	}
}

// add registers a watch, unless the loop has stalled or exited.
func (a *watches) add(w *watch) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if steps := a.steps.Load(); a.closed || (inRound(steps) && steps == a.stalled) {
		return false
	}
	e := unix.EpollEvent{Events: unix.EPOLLIN, Fd: watchEvent, Pad: int32(w.fd)}
	if err := unix.EpollCtl(a.epoll, unix.EPOLL_CTL_ADD, w.fd, &e); err != nil {
		return false
	}
	if len(a.byFD) == 0 {
		a.byFD = map[int]*watch{}
		a.startTimer()
	}
	a.byFD[w.fd] = w
	return true
}

// serve handles the event of a watched descriptor. An event may outlive its watch; at worst, a later watch of the same
// number finds nothing to read.
func (a *watches) serve(fd int) {
	a.mu.Lock()
	w := a.byFD[fd]
	if w == nil {
		a.mu.Unlock()
		return
	}
	w.running.Add(1)
	a.mu.Unlock()
	defer w.running.Done()
	if keep := w.ready(); !keep {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.remove(w)
	}
}

// remove ends a watch, unless it has ended. mu must be held.
func (a *watches) remove(w *watch) {
	if a.byFD[w.fd] == w {
		delete(a.byFD, w.fd)
		_ = unix.EpollCtl(a.epoll, unix.EPOLL_CTL_DEL, w.fd, nil) // both descriptors are still open
		close(w.ended)
	}
}

// removeAll ends all watches. mu must be held.
func (a *watches) removeAll() {
	for _, w := range a.byFD {
		a.remove(w)
	}
}

// close ends all watches and refuses new ones.
func (a *watches) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	a.removeAll()
}
