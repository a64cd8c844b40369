package frontend

import (
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// eventFD returns a descriptor that is readable if count is not 0.
func eventFD(t *testing.T, count uint) int {
	t.Helper()
	fd, err := unix.Eventfd(count, unix.EFD_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	return fd
}

func TestWatchRunsWithinRounds(t *testing.T) {
	var held atomic.Bool
	s := NewServer(Options{Loops: 1, Hold: func() { held.Store(true) }, Release: func() { held.Store(false) }})
	fd, calls := eventFD(t, 1), 0
	ready := func() bool {
		if !held.Load() {
			t.Error("called outside Hold and Release")
		}
		calls++
		return calls < 3
	}
	if s.Watch(fd, ready) {
		t.Error("watched without a loop")
	}
	s.startLoops()
	for calls < 3 { // a busy machine can stall the loop
		s.Watch(fd, ready)
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if watched := s.Watch(fd, ready); watched || calls != 3 {
		t.Errorf("after Shutdown: watched %t, %d calls", watched, calls)
	}
}

func TestAStalledLoopEndsItsWatches(t *testing.T) {
	stalled, resume := make(chan struct{}), make(chan struct{})
	var rounds atomic.Int64
	s := NewServer(Options{Loops: 1, Release: func() {}, Hold: func() {
		if rounds.Add(1) == 1 {
			close(stalled)
			<-resume
		}
	}})
	l := s.startLoops().all[0]
	l.mu.Lock()
	l.wakeUp()
	l.mu.Unlock()
	<-stalled
	fd, called := eventFD(t, 1), false
	ready := func() bool {
		called = true
		return false
	}
	if watched := s.Watch(fd, ready); !watched || called {
		t.Errorf("before the stall is known: watched %t, called %t", watched, called)
	}
	if s.Watch(fd, ready) {
		t.Error("a stalled loop has taken a watch")
	}
	close(resume)
	for !called {
		s.Watch(fd, ready)
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
}
