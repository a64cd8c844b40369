package transaction

import (
	"errors"
	"math"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

// execTxn is one transaction of an EXEC.
type execTxn struct {
	e        *execution
	pending  []queued
	watched  []frontend.Watched // nil after a transaction that wrote
	keys     []object.Key
	names    mem.Strings // of keys
	readOnly bool
	// replyStart and replies are the bytes and the number of the replies before this transaction's.
	replyStart, replies int

	// The results of the latest run.
	changed     bool // a watched key has changed
	granted     bool // see command.Admission
	db          uint8
	deferredOps deferred
}

// begin takes over the pending commands and the watched keys of an execution.
func (t *execTxn) begin(e *execution) {
	t.e, t.pending, t.watched, t.db = e, e.pending, e.watched, e.r.Session.DB
	t.replyStart, t.replies = len(e.out.Buf), e.replies
	e.pending, e.watched = nil, nil
	t.nameKeys()
}

// nameKeys sets keys and readOnly.
func (t *execTxn) nameKeys() {
	db, databases := t.db, t.e.r.Handler.Cluster.Databases()
	var buf [command.UsualKeys][]byte
	t.readOnly = true
	for _, q := range t.pending {
		switch {
		case q.reply != nil:
			continue
		case q.spec.OnKeys():
			t.keys = appendKeys(t.keys, &t.names, databases.Stored(db), q.spec.AppendKeyNames(buf[:0], q.args))
		case q.spec.FullName() == "select":
			if n, ok := wire.ParseInt(q.args[len(q.args)-1]); ok && n >= 0 && n <= math.MaxUint8 {
				db = uint8(n)
			}
		}
		t.readOnly = t.readOnly && q.spec.ChangesNothing()
	}
	for _, w := range t.watched {
		t.keys = append(t.keys, object.Key{DB: w.DB, Name: w.Name})
	}
}

// run is the transaction function. A slow script interrupts it with ErrSlowScript.
func (t *execTxn) run(s *Txn) {
	if len(t.pending) > maxQuick && !s.Access.RunOptimistically() {
		return
	}
	s.interruptible = true
	if t.precondition(s) {
		t.commands(s)
	}
	t.deferredOps = s.deferredOps
}

// precondition reports that no watched key has changed.
func (t *execTxn) precondition(s *Txn) bool {
	t.changed = s.changed(t.watched)
	return !t.changed
}

// commands runs the commands, and replaces the replies of an earlier run.
func (t *execTxn) commands(s *Txn) {
	e := t.e
	s.admission, s.usesKeys = e.admission, len(t.watched) > 0
	e.out.Buf, e.out.Proto, e.replies = e.out.Buf[:t.replyStart], s.session.Out.Proto, t.replies
	for _, q := range t.pending {
		if !s.doQueued(&e.out, q) {
			return
		}
		e.replies++
	}
	if s.admission.Refused && s.admission.Granted { // a script was refused, and later commands would write
		s.Access.Refuse(command.ErrExecOOM)
	}
	t.db, t.granted = s.session.DB, s.admission.Granted
	s.finishFlushes()
}

// waits reports whether finish may block after a run that had this outcome.
func (t *execTxn) waits(err error) bool {
	return errors.Is(err, ErrSlowScript) || (err == nil && !t.deferredOps.empty())
}

// finish reruns a slow script optimistically, runs deferred work, and applies the outcome to the execution.
func (t *execTxn) finish(err error) {
	e := t.e
	if errors.Is(err, ErrSlowScript) {
		t.deferredOps, err = runFuncOptimistic(e.r, t.keys, t.readOnly, t.precondition, t.commands)
	}
	if err == nil {
		err = finishDeferred(e.r, t.deferredOps)
	}
	e.admission = command.Admission{Granted: t.granted, Committed: true}
	switch {
	case err != nil:
		e.failed = true
		if t.replies > 0 {
			err = inDoubt(err)
		}
		e.r.FailErr(err)
	case t.changed:
		e.failed = true
		e.r.Session.Update(func() { e.r.Session.DB = e.firstDB })
		e.r.Reply.NullArray()
	case t.db != e.r.Session.DB:
		e.r.Session.Update(func() { e.r.Session.DB = t.db })
	}
}
