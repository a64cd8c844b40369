package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// A flush inside MULTI is part of the transaction, which deletes the keys itself as it does for a script: see
// databases.go. A flush of more keys than can be locked in time runs between two transactions instead.

// maxFlushedInMulti limits the keys that an EXEC deletes for a flush within its transaction.
const maxFlushedInMulti = 10_000

func (q queued) flushes() bool { return q.reply == nil && q.spec.Flushes() }

func (q queued) swaps() bool { return q.reply == nil && q.spec.FullName() == "swapdb" }

// includes reports whether a command is a flush or swap that can join the pending commands.
func (e *execution) includes(spec *command.Spec) bool {
	if !e.keyed || !spec.ChangesDatabases() || e.r.Session.Replay {
		return false
	}
	// A swap is applied after the commit, so until then other clients would find the database in use empty.
	return !spec.Flushes() || !slices.ContainsFunc(e.pending, queued.swaps)
}

// newFlushingTxn is newTxn for pending commands that include a flush.
func (e *execution) newFlushingTxn() execTxn {
	before := *e
	t := e.newTxn()
	commands, end := t.commands, t.End
	t.commands = func(s *Txn) {
		s.flushLimit = maxFlushedInMulti
		commands(s)
		if len(s.deferredOps.flushes) > 0 && !s.stopped() {
			s.applyFlushes()
		}
	}
	t.End = func(err error) {
		if !errors.Is(err, errFlushTooLarge) {
			end(err)
			return
		}
		*e = before // nothing was changed
		e.splitAtFlushes()
	}
	return t
}

// splitAtFlushes runs the pending commands with each flush between two transactions.
func (e *execution) splitAtFlushes() {
	pending := e.pending
	e.pending = nil
	for _, q := range pending {
		if q.flushes() {
			e.runBetween(e.request(q.spec, q.args, nil))
		} else {
			e.pending = append(e.pending, q)
		}
	}
	e.commitPending()
}
