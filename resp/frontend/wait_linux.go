package frontend

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// waiter waits for the events of an epoll instance, in one of two ways.
//
// Waiting in the kernel is the cheapest where the loop has the process to itself, as on a node alone. But a goroutine in a system call
// keeps its processor until the runtime's monitor takes it away, after 20 µs at the earliest, and the monitor does not
// rest as long as it has such work. Where other goroutines have a part in the commands of the connections, those that bring the
// answers of other nodes, these wait for the processor: with three nodes on two processors that cost a GET at one command per round
// trip a fifth of its processor time. There the loop parks as any goroutine does, with the instance itself registered with the runtime's
// poller.
//
// That registration costs the runtime a wake-up for each event, so it takes frequent help to begin, and ends when help has become rare.
type waiter struct {
	epoll int

	poller *os.File // a duplicate of epoll that the runtime polls; nil while the loop waits in the kernel
	conn   syscall.RawConn
	look   func(uintptr) bool // w.found, made once
	help   int                // how much the loop was helped of late: each help adds helpWorth, and each round takes one off

	events []unix.EpollEvent // in
	n      int               // out
}

const (
	helpWorth = 16
	// muchHelp is from how much on the loop parks, and mostHelp after how many rounds without any it waits in the kernel again, at the latest.
	muchHelp = 4 * helpWorth
	mostHelp = 1024
)

// wait returns the number of events, 0 when interrupted. helped says that others have performed tasks of the loop since the last call.
func (w *waiter) wait(events []unix.EpollEvent, helped bool) int {
	if w.choose(helped); w.poller == nil {
		n, err := unix.EpollWait(w.epoll, events, -1)
		if err != nil {
			return 0
		}
		return n
	}
	w.events, w.n = events, 0
	if w.conn.Read(w.look) != nil {
		w.close() // the next call waits in the kernel
	}
	return w.n
}

func (w *waiter) found(uintptr) bool {
	w.n = pollNow(w.epoll, w.events)
	return w.n > 0
}

func (w *waiter) choose(helped bool) {
	if !helped {
		return
	}
	if w.help = min(w.help+helpWorth, mostHelp); w.help >= muchHelp && w.poller == nil {
		w.open()
	}
}

// round counts a round of the loop, whether it waits or not: a busy loop seldom does.
func (w *waiter) round() {
	if w.help = max(0, w.help-1); w.help == 0 {
		w.close()
	}
}

// open registers the instance with the runtime's poller. Where that fails the loop goes on waiting in the kernel.
func (w *waiter) open() {
	fd, err := unix.FcntlInt(uintptr(w.epoll), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return
	}
	if err := unix.SetNonblock(fd, true); err != nil { // or NewFile takes it for a file that cannot be polled
		unix.Close(fd)
		return
	}
	f := os.NewFile(uintptr(fd), "epoll")
	conn, err := f.SyscallConn()
	if err != nil {
		f.Close()
		return
	}
	w.poller, w.conn, w.look = f, conn, w.found
}

func (w *waiter) close() {
	if w.poller != nil {
		w.poller.Close()
		w.poller, w.conn = nil, nil
	}
}
