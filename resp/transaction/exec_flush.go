package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// A flush inside MULTI is part of the transaction, which deletes the keys itself as it does for a script: see
// databases.go. Two kinds of flush are left to the cluster, after the commit:
//
//   - One of more keys than can be locked in time. The transaction deletes only its own keys.
//   - One of a database that the transaction has swapped. Until the swap takes effect, after the commit, other clients
//     still use those keys under the old number.
//
// If a keyed command follows such a flush, the run continues to its end and is discarded. That dry run raises the
// errors that would fail a later command, before anything is written. Then the commands run in several transactions,
// each of which ends with a flush.

// maxFlushedInMulti limits the keys that an EXEC deletes for a flush within its transaction.
const maxFlushedInMulti = 10_000

// errSplit ends a successful dry run.
var errSplit = errors.New("the transaction must be split after its flushes")

// queuedFlushes is the state of one run with respect to the flushes that MULTI has queued.
type queuedFlushes struct {
	pending bool // one has run since the last keyed command
	dryRun  bool // the run will end with errSplit
}

func (q queued) flushes() bool { return q.reply == nil && q.spec.Flushes() }

// includes reports whether a command is a flush or swap that can join the pending commands.
func (e *execution) includes(spec *command.Spec) bool {
	return e.keyed && spec.ChangesDatabases() && !e.r.Session.Replay
}

// flushBefore applies the pending queued flushes if q needs that. It reports false if the run must end.
func (s *Txn) flushBefore(q queued) bool {
	if !s.queued.pending || q.reply != nil || !q.spec.OnKeys() {
		s.queued.pending = s.queued.pending || q.flushes()
		return true
	}
	s.queued.pending = false
	if s.flushesSwapped() || errors.Is(s.flushWithin(maxFlushedInMulti), errFlushTooLarge) {
		s.queued.dryRun = true
		s.completeFlushes(nil)
	}
	return !s.stopped()
}

// flushLast ends a run. Flushes that it cannot apply stay pending for the cluster.
func (s *Txn) flushLast() {
	switch {
	case s.stopped():
	case s.queued.dryRun:
		s.Access.Refuse(errSplit)
	case s.flushesSwapped():
	case errors.Is(s.flushWithin(maxFlushedInMulti), errFlushTooLarge):
		s.removeAll(s.deferredOps.flushes, nil)
	}
}

// flushesSwapped reports whether a pending flush is of a single database that the transaction has renumbered.
func (s *Txn) flushesSwapped() bool {
	pending := s.deferredOps.flushes
	before, after := s.h.Cluster.Databases(), s.databases()
	return !slices.Contains(pending, allDatabases) &&
		slices.ContainsFunc(pending, func(db int) bool { return before.Shown(uint8(db)) != after.Shown(uint8(db)) })
}

// splitAfterFlushes discards the replies of a dry run, and runs the commands as transactions that end with a flush.
func (t *execTxn) splitAfterFlushes() {
	e := t.e
	e.watched, e.out.Buf, e.replies = t.watched, e.out.Buf[:t.replyStart], t.replies
	for _, q := range t.pending {
		e.pending = append(e.pending, q)
		if q.flushes() {
			e.commitPending()
		}
	}
	e.commitPending()
}
