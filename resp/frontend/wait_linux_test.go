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
