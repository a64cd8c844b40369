package apply

import (
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/engine/txn"
)

// Task is one unit of work on the keys of one slot.
type Task struct {
	Slot object.Slot
	Func txn.Func
	// FallbackFor lists the owners for which this node acts as a fallback, or is nil. A fallback task reads and edits
	// the hints of its keys instead of the objects, and its changes become hints for these owners.
	FallbackFor []record.Owner
	// Large means that the task writes megabytes. It runs on its own goroutine, so that its submitter does not block.
	Large bool
	// Barrier makes the task wait for all earlier tasks of its slot, including slow ones on other keys.
	Barrier bool
	// Origin identifies the writer to the observer; 0 if nobody needs it.
	Origin uint64
	// Unreported leaves merges out of Changes, which saves a copy of each record.
	Unreported bool
	// Unforced means that the changes are already durable in another form, so they need no sync.
	Unforced bool
	// ChangeBuf is an optional buffer for Changes, for a task on several keys.
	ChangeBuf []txn.Change

	// Changes has one entry for each key that the task changed by an edit or a merge.
	Changes []txn.Change
	// Err is why the task changed nothing, for example a closed store or a panic. With disk.ErrFailed the outcome is in
	// doubt.
	Err error

	submission *submission
	oneChange  [1]txn.Change // backs Changes in the common case
	slow       *slowRun      // set from the task's move to the slow path until it ends
	firstKey   int           // in the shard's txn.Prefetch
	oneKey     bool          // it has declared no other
	deferred   bool          // the task does not finish in this batch
}

// submission tracks the tasks of one call of Do.
type submission struct {
	left    atomic.Int32
	done    func()
	inOrder bool // no task overtakes one on the slow path
}

func (t *Task) finish() {
	if g := t.submission; g.left.Add(-1) == 0 && g.done != nil {
		g.done()
	}
}

// refuse fails tasks that will not run, or not to completion.
func refuse(tasks []*Task, why error) {
	for _, t := range tasks {
		t.Err, t.Changes = why, nil
		t.finish()
	}
}

// simpleFunc returns the task's function if it may be tried on a simple key, and otherwise nil.
func (t *Task) simpleFunc() txn.SimpleFunc {
	if !t.oneKey || t.Large || t.slow != nil || t.FallbackFor != nil {
		return nil
	}
	fn, _ := t.Func.(txn.SimpleFunc)
	return fn
}

func (t *Task) options(now int64, mayRestart bool) txn.Options {
	return txn.Options{
		Now: now, Scope: (*taskScope)(t), AnyFallback: t.FallbackFor != nil, MayRestart: mayRestart,
		Unforced: t.Unforced,
	}
}

// commit commits what a runner has prepared for the task, unless its run failed with err.
func (t *Task) commit(r *txn.Runner, into *txn.GroupCommit, err error) {
	t.resetChanges()
	if err == nil {
		err = r.Commit(into)
	}
	t.Err = err
}

func (t *Task) resetChanges() {
	t.Changes = t.oneChange[:0]
	if cap(t.ChangeBuf) > len(t.oneChange) {
		t.Changes = t.ChangeBuf[:0]
	}
}

// taskScope is the txn.Scope of a task.
type taskScope Task

// PartOf implements txn.Scope.
func (t *taskScope) PartOf(object.Key) txn.Part {
	return txn.Part{Changes: &t.Changes, FallbackFor: t.FallbackFor, Origin: t.Origin, Unreported: t.Unreported}
}
