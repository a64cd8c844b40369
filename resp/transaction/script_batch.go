package transaction

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Consecutive scripts in a pipeline run as one transaction, with one exchange of messages and one write per store. A
// script that does not fit, because it is slow or is killed, aborts that transaction. Each script then runs by itself.

const (
	// maxBatchTime is about how long a batch of scripts may hold its locks.
	maxBatchTime = 5 * time.Millisecond
	// maxBatchOutput is about how many reply bytes it may produce.
	maxBatchOutput = 2 << 20
)

// ScriptBatch runs several script requests as one transaction. It can be reused after Clear.
type ScriptBatch struct {
	Requests []command.Request

	out  resp.Writer // all replies
	ends []int       // where each ends in out
	fn   func(*Txn)  // run, bound once
}

// Start runs the requests. It returns true if they have completed; otherwise done is called later.
func (b *ScriptBatch) Start(scratch *command.Scratch, done func(error)) (completed bool, err error) {
	if b.fn == nil {
		b.fn = b.run
	}
	first := &b.Requests[0]
	first.Ctx, b.out.Proto = first.Session.Context(), first.Reply.Proto
	keys := scratch.Keys.Take(2 * len(b.Requests))[:0]
	readOnly := true
	for i := range b.Requests {
		r, known := &b.Requests[i], len(keys)
		keys, readOnly = appendNamedKeys(r, keys, &scratch.Names), readOnly && r.Spec().ChangesNothing()
		if slices.Equal(keys[:known], keys[known:]) { // as for the scripts of one queue
			keys = keys[:known]
		}
	}
	if !readOnly {
		first.Handler.NoteWrite()
	}
	return beginTransaction(first, keys, readOnly, b.fn, done)
}

// Reply returns the reply of request i, or nil if it has not run.
func (b *ScriptBatch) Reply(i int) []byte {
	switch {
	case i >= len(b.ends):
		return nil
	case i == 0:
		return b.out.Buf[:b.ends[0]]
	}
	return b.out.Buf[b.ends[i-1]:b.ends[i]]
}

// Clear drops the requests and their replies.
func (b *ScriptBatch) Clear() {
	clear(b.Requests)
	b.Requests, b.ends = b.Requests[:0], b.ends[:0]
	if cap(b.out.Buf) > keepReply {
		b.out.Buf = nil
	}
}

// errUnbatch means that the scripts cannot share one transaction.
var errUnbatch = errors.New("the scripts run one by one")

// run is the transaction function. It runs the scripts in order.
func (b *ScriptBatch) run(s *Txn) {
	s.interruptible = true
	b.out.Buf, b.ends = b.out.Buf[:0], b.ends[:0]
	began := s.h.Now()
	s.scripting.began = began
	for i := range b.Requests {
		if i > 0 {
			s.scripting.began = s.h.Now()
		}
		if i > 0 && (s.stopped() || len(b.out.Buf) > maxBatchOutput || s.scripting.began.Sub(began) > maxBatchTime) {
			s.Access.Refuse(errUnbatch)
			return
		}
		s.followsScript, s.admission = i > 0, command.Admission{}
		s.Do(&b.out, b.Requests[i].Spec(), b.Requests[i].Args)
		b.ends = append(b.ends, len(b.out.Buf))
		if !s.deferredOps.empty() {
			s.Access.Refuse(errUnbatch)
		}
	}
}
