package pubsub

import (
	"slices"

	"github.com/kindredkv/kindred/internal/mutant"
)

// Requests with messages are numbered, and retransmitted until they are acknowledged (go-back-N). This file has the
// state of both ends.

// sequence precedes the messages of a request.
type sequence struct {
	epoch  uint64 // of the sender's process
	number uint64
	oldest uint64 // the sender will not retransmit any earlier request
}

// request is a batch of encoded messages.
type request struct {
	number  uint64
	records [][]byte
	bytes   int
	tries   int
}

// sendWindow holds the requests that a node has not acknowledged.
type sendWindow struct {
	next    uint64 // the number of the next new request
	unacked []*request
	due     int // how many at the end of unacked are to be retransmitted
	bytes   int // of unacked
}

// add numbers a new request. The oldest are given up while the window exceeds a limit.
func (w *sendWindow) add(r *request, limit int) {
	r.number = w.next
	w.next++
	w.unacked = append(w.unacked, r)
	for w.bytes += r.bytes; w.bytes > limit; {
		w.acknowledge(w.oldest())
	}
}

func (w *sendWindow) oldest() uint64 { return w.next - uint64(len(w.unacked)) }

// acknowledge drops a request and all earlier ones.
func (w *sendWindow) acknowledge(number uint64) {
	n := 0
	for ; n < len(w.unacked) && w.unacked[n].number <= number; n++ {
		w.bytes -= w.unacked[n].bytes
	}
	w.unacked = slices.Delete(w.unacked, 0, n)
	w.due = min(w.due, len(w.unacked))
}

// receiveWindow is the request that a node expects next from one sender.
type receiveWindow struct{ epoch, next uint64 }

// accept reports whether a request is to be delivered. A duplicate is not, and one after a gap is an error.
func (w *receiveWindow) accept(s sequence) (isNew bool, err error) {
	if s.epoch != w.epoch {
		*w = receiveWindow{epoch: s.epoch}
	}
	w.next = max(w.next, s.oldest)
	switch {
	case s.number < w.next:
		return false, nil
	case s.number > w.next && !mutant.ReordersLong:
		return false, errGap
	}
	w.next = s.number + 1
	return true, nil
}
