package frontend

import (
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// waiter waits for the events of an epoll instance, either blocking in the kernel or parking in the Go runtime.
//
// Blocking in epoll_wait is cheapest when the loop does all the work. But a goroutine in a system call keeps its
// processor until the runtime's monitor (sysmon) retakes it, after 20 µs at the earliest, and the monitor stays busy
// meanwhile. Goroutines that finish suspended batches must wait for that processor. For their sake the waiter can
// register the epoll instance with the runtime's poller, and park like any goroutine.
//
// That registration costs the runtime a wake-up for each event. The waiter therefore parks only while other goroutines
// often run the loop's tasks (see loop.help).
type waiter struct {
	epoll   int
	yielded int64 // when the loop last yielded, in units of yieldMillis

	poller   *os.File // duplicate of epoll for the runtime's poller; nil when blocking in the kernel
	conn     syscall.RawConn
	pollFunc func(uintptr) bool // w.found, allocated once
	score    int                // each help adds helpWeight, and each round subtracts 1

	events []unix.EpollEvent // argument of found
	n      int               // result of found
}

const (
	helpWeight = 16
	// The loop starts parking when its score reaches parkScore, and stops at 0: after at most maxScore rounds without
	// help.
	parkScore = 4 * helpWeight
	maxScore  = 1024
)

// wait returns the number of events, or 0 if interrupted. helped is true if other goroutines have run the loop's tasks
// since the last call.
func (w *waiter) wait(events []unix.EpollEvent, helped bool) int {
	w.choose(helped)
	if w.poller == nil {
		n, err := unix.EpollWait(w.epoll, events, -1)
		if err != nil {
			return 0
		}
		return n
	}
	w.events, w.n = events, 0
	if w.conn.Read(w.pollFunc) != nil {
		w.close() // the next call blocks in the kernel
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
	w.score = min(w.score+helpWeight, maxScore)
	if w.score >= parkScore && w.poller == nil {
		w.open()
	}
}

// round decays the score. It is called for every round, because a busy loop seldom waits.
func (w *waiter) round() {
	w.score = max(0, w.score-1)
	if w.score == 0 {
		w.close()
	}
}

// yieldMillis is shorter than the Go scheduler's time slice of 10 ms.
const yieldMillis = 8

// yield starts a new time slice before the current one runs out. now is in milliseconds.
//
// Time in epoll_wait counts towards the slice. At its end the runtime's monitor takes the processor away, and then
// wakes every 20 µs for the next millisecond. That costs a loop that often waits up to a fifth of its CPU time.
func (w *waiter) yield(now int64) {
	if period := now / yieldMillis; period != w.yielded && w.poller == nil {
		w.yielded = period
		runtime.Gosched()
	}
}

// open registers the epoll instance with the runtime's poller. On failure the loop keeps blocking in the kernel.
func (w *waiter) open() {
	fd, err := unix.FcntlInt(uintptr(w.epoll), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return
	}
	if err := unix.SetNonblock(fd, true); err != nil { // otherwise os.NewFile does not use the poller
		unix.Close(fd)
		return
	}
	f := os.NewFile(uintptr(fd), "epoll")
	conn, err := f.SyscallConn()
	if err != nil {
		f.Close()
		return
	}
	w.poller, w.conn, w.pollFunc = f, conn, w.found
}

func (w *waiter) close() {
	if w.poller != nil {
		w.poller.Close()
		w.poller, w.conn = nil, nil
	}
}
