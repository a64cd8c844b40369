package transaction

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/resp/command"
)

// A flush among the commands of a transaction is part of their step, which removes the keys itself as it does for a
// script: see databases.go. A flush of more keys than a step can lock in time runs between two steps instead.

// maxFlushedInMulti bounds the keys that the step of a transaction removes for a flush.
const maxFlushedInMulti = 10_000

func (q queued) flushes() bool { return q.reply == nil && q.spec.Flushes() }

func (q queued) swaps() bool { return q.reply == nil && q.spec.FullName() == "swapdb" }

// includes reports whether a command is a flush or a swap that belongs to the step that is being collected.
func (e *execution) includes(spec *command.Spec) bool {
	if !e.keyed || !spec.ChangesDatabases() || e.r.Session.Replay {
		return false
	}
	// A swap follows the commit, so until then other clients would find the database in use empty.
	return !spec.Flushes() || !slices.ContainsFunc(e.stretch, queued.swaps)
}

// flushingStep is step for commands with a flush among them.
func (e *execution) flushingStep() stretchStep {
	before := *e
	t := e.step()
	commands, end := t.commands, t.End
	t.commands = func(s *Txn) {
		s.flushLimit = maxFlushedInMulti
		commands(s)
		if len(s.last.flushes) > 0 && !s.stopped() {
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

// splitAtFlushes runs the collected commands with each flush between two steps.
func (e *execution) splitAtFlushes() {
	stretch := e.stretch
	e.stretch = nil
	for _, q := range stretch {
		if q.flushes() {
			e.between(e.request(q.spec, q.args, nil))
		} else {
			e.stretch = append(e.stretch, q)
		}
	}
	e.flush()
}
