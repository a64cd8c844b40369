package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// A flush inside MULTI is part of the transaction, which deletes the keys itself as it does for a script: see
// databases.go. That is impossible for two kinds of flush:
//
//   - One of more keys than can be locked in time.
//   - One of a database that the transaction has swapped. Until the swap takes effect, after the commit, other clients
//     still use those keys under the old number.
//
// If a keyed command follows such a flush, the transaction is refused. Otherwise the cluster flushes after the commit.

// maxFlushedLast limits the keys that an EXEC deletes itself for a flush that it could leave to the cluster.
const maxFlushedLast = 10_000

var errFlushAfterSwap = errors.New("a transaction cannot use keys after FLUSHDB of a database that it has swapped, " +
	"so nothing was changed: flush last")

func (q queued) flushes() bool { return q.reply == nil && q.spec.Flushes() }

// includes reports whether a command is a flush or swap that can join the pending commands.
func (e *execution) includes(spec *command.Spec) bool {
	return e.keyed && spec.ChangesDatabases() && !e.r.Session.Replay
}

// flushBefore applies the pending queued flushes if q needs that. It reports false if the run must end.
func (s *Txn) flushBefore(q queued) bool {
	if !s.flushQueued || q.reply != nil || !q.spec.OnKeys() {
		s.flushQueued = s.flushQueued || q.flushes()
		return true
	}
	s.flushQueued = false
	limit, refusal := int64(maxFlushed), errFlushTooLarge
	if s.deferredOps.swapsFirst && s.flushesSwapped() {
		limit, refusal = 0, errFlushAfterSwap
	}
	if err := s.flushWithin(limit); err != nil {
		s.Abort(refusal)
	}
	return !s.stopped()
}

// flushLast ends a run. Flushes that it cannot apply stay pending for the cluster.
func (s *Txn) flushLast() {
	switch {
	case s.stopped():
	case s.flushesSwapped():
	case errors.Is(s.flushWithin(maxFlushedLast), errFlushTooLarge):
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
