package transaction

import (
	"errors"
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

// StartScripts runs several script requests as one transaction, and writes their replies to outs. It returns true if it
// has completed; otherwise done is called later.
func StartScripts(
	all []command.Request, outs []resp.Writer, scratch *command.Scratch, done func(error),
) (completed bool, err error) {
	keys := scratch.Keys.Take(len(all))[:0]
	readOnly := true
	for i := range all {
		r := &all[i]
		r.Ctx, outs[i].Proto = r.Session.Context(), r.Reply.Proto
		keys, readOnly = appendNamedKeys(r, keys), readOnly && r.Spec().ChangesNothing()
	}
	if !readOnly {
		all[0].Handler.NoteWrite()
	}
	return beginTransaction(&all[0], keys, readOnly, func(s *Txn) { s.scripts(all, outs) }, done)
}

// errUnbatch means that the scripts cannot share one transaction.
var errUnbatch = errors.New("the scripts run one by one")

// scripts runs a batch of scripts in order.
func (s *Txn) scripts(all []command.Request, outs []resp.Writer) {
	s.interruptible = true
	began, bytes := s.h.Now(), 0
	for i := range all {
		if i > 0 && (s.stopped() || bytes > maxBatchOutput || s.h.Now().Sub(began) > maxBatchTime) {
			s.Access.Refuse(errUnbatch)
			return
		}
		outs[i].Buf, s.followsScript, s.admission = outs[i].Buf[:0], i > 0, command.Admission{}
		s.Do(&outs[i], all[i].Spec(), all[i].Args)
		bytes += len(outs[i].Buf)
		if !s.deferredOps.empty() {
			s.Access.Refuse(errUnbatch)
		}
	}
}
