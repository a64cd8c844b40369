package transaction

import (
	"errors"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// Scripts that come one behind the other in a pipeline run as one step: there is one exchange of messages for all of
// them, and each store writes once. A script that does not fit in, since it takes long or is killed, ends the step
// without effect. Then each runs by itself.

const (
	// longestAtOnce is about how long their step may keep others waiting.
	longestAtOnce = 5 * time.Millisecond
	// outputAtOnce is about how many bytes their replies may have.
	outputAtOnce = 2 << 20
)

// StartScripts runs several requests for scripts as one transaction, with their replies in outs. It completes as
// Cluster.Execute does, with the transaction's error.
func StartScripts(
	all []command.Request, outs []resp.Writer, scratch *command.Scratch, done func(error),
) (over bool, err error) {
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

// errSingly says that scripts do not fit into one step.
var errSingly = errors.New("the scripts run one by one")

// scripts runs scripts one after the other.
func (s *Txn) scripts(all []command.Request, outs []resp.Writer) {
	s.mayLeave = true
	began, bytes := s.h.Now(), 0
	for i := range all {
		if i > 0 && (s.stopped() || bytes > outputAtOnce || s.h.Now().Sub(began) > longestAtOnce) {
			s.Access.Refuse(errSingly)
			return
		}
		outs[i].Buf, s.behind, s.admission = outs[i].Buf[:0], i > 0, command.Admission{}
		s.Do(&outs[i], all[i].Spec(), all[i].Args)
		bytes += len(outs[i].Buf)
		if !s.last.empty() {
			s.Access.Refuse(errSingly)
		}
	}
}
