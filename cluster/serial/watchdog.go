package serial

import (
	"time"
)

// waiter is something that waits for other nodes.
type waiter interface {
	// check may give up waiting. It reports whether the wait goes on, and does not block.
	check() bool
}

// watchdog checks all waiters of a node at each tick. Nearly every wait ends before its first check, and a timer of its
// own would cost more than the request.
type watchdog struct {
	tick    func() time.Duration
	waiters mailbox[waiter]
}

// watch has w checked until it reports false. The first check may come at once.
func (d *watchdog) watch(w waiter) {
	if first := d.waiters.add(w); first {
		time.AfterFunc(d.tick(), d.checkAll)
	}
}

func (d *watchdog) checkAll() {
	all := d.waiters.take(nil)
	for _, w := range all {
		if waits := w.check(); waits {
			d.watch(w)
		}
	}
	if len(all) > 0 {
		time.AfterFunc(d.tick(), d.checkAll)
	}
}
