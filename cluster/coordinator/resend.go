package coordinator

import (
	"cmp"
	"errors"
	"time"

	"github.com/kindredkv/kindred/cluster/transport"
)

// A write that is in the local store cannot be refused any more. So if a connection ends before its quorum is met, the
// delivery counts as slow rather than as failed, and is sent again if the replica reconnects in time.
//
// A restarted replica gets none, because it has forgotten which attempts it has promised to reject. Nor does a write
// wait whose reply depends on what it has read: the others may have taken over its slot and given the same reply.

// resendPoll is how often a lost delivery checks its connection.
const resendPoll = 5 * time.Millisecond

func isDisconnection(err error) bool {
	return errors.Is(err, transport.ErrLost) || errors.Is(err, transport.ErrNotSent)
}

// resendLater reports whether a lost delivery stays open. Fallbacks are asked in its place meanwhile.
func (d *delivery) resendLater(err error) bool {
	b := d.b
	b.mu.Lock()
	first := d.lostProcess == 0
	d.lostProcess = cmp.Or(d.lostProcess, b.c.Peers.Process(string(d.peer)))
	if !b.c.Peers.Reconnecting() || !d.mayResend() || !d.isAwaited() {
		b.mu.Unlock()
		return false
	}
	hintRequests := d.replace(nil)
	b.mu.Unlock()
	if first {
		d.missed()
	}
	b.hint(hintRequests)
	time.AfterFunc(resendPoll, func() { b.c.running.do(func() { d.resend(err) }) })
	return true
}

// isAwaited reports whether the replica's response may still give commands their quorum, and all of them are blind. mu
// must be held.
func (d *delivery) isAwaited() (awaited bool) {
	for _, item := range d.items {
		switch o := item.op; {
		case o.finished() || o.dedup.superseded || o.table.Version() != d.ring:
		case o.command.Mode&(Read|Blind) == Read:
			return false
		default:
			awaited = true
		}
	}
	return awaited
}

// mayResend reports whether the delivery is still valid, and would reach the same process. mu must be held.
func (d *delivery) mayResend() bool {
	peers := d.b.c.Peers
	return d.b.mayReplace() && !peers.MissedSwap(d.b.begun) && peers.Process(string(d.peer)) == d.lostProcess
}

func (d *delivery) resend(err error) {
	up, _ := d.b.c.Peers.Reach(string(d.peer))
	d.b.mu.Lock()
	up = up && d.mayResend()
	d.b.mu.Unlock()
	if up {
		d.post()
	} else {
		d.received(nil, err)
	}
}
