package frontend

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestALoopParksWhileItIsOftenHelped(t *testing.T) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(epoll)
	w := &waiter{epoll: epoll}
	defer w.close()
	for _, c := range []struct {
		every int // the loop is helped once in this many rounds
		parks bool
	}{{100, false}, {3, true}, {1000, false}} {
		for round := 1; round <= 3000; round++ {
			w.round()
			if round%c.every == 0 {
				w.choose(true)
			}
		}
		if parks := w.poller != nil; parks != c.parks {
			t.Errorf("helped in one round of %d, it parks: %t", c.every, parks)
		}
	}
}

func TestNewConnectionsDoNotMakeALoopPark(t *testing.T) {
	h, addr := start(t, 1, nil, nil)
	for range 50 {
		c := connect(t, addr)
		c.send("PING\r\n")
		c.expect("+PONG\r\n")
	}
	l := h.server.activeLoops.Load().all[0]
	score := make(chan int, 1)
	for fd := eventFD(t, 1); len(score) == 0; {
		h.server.Watch(fd, func() bool { // it runs on the loop
			score <- l.waiter.score
			return false
		})
	}
	if got := <-score; got != 0 {
		t.Errorf("the score is %d", got)
	}
}
