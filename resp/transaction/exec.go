package transaction

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/redisint"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

var errLongExecReply = errors.New("the reply of the transaction would be too long, so nothing was changed")

// EXEC
func execMulti(r *command.Request) {
	s := r.Session
	if !s.Multi {
		r.Fail("ERR EXEC without MULTI")
		return
	}
	t, watched := s.Transaction, s.Watched
	command.EndMulti(s)
	if t.Aborted {
		r.Fail(ErrExecAbort)
		return
	}
	admitted, refusal := admitTransaction(r.Handler, t.Commands)
	if refusal == "" && mayRunOutOfDisk(r.Handler, t.Commands) {
		refusal = command.ErrDiskFull
	}
	if r.Handler.LacksReplicas(s) && slices.ContainsFunc(t.Commands, r.Handler.Table().Writes) {
		refusal = command.ErrExecNoReplicas
	}
	if refusal != "" {
		r.Fail(refusal)
		return
	}
	e := execution{r: r, watched: watched, admission: admitted}
	last := -1 // index of the last keyed command
	for i, args := range t.Commands {
		if spec := r.Handler.Table().Find(args); spec.OnKeys() || spec.Inner != nil {
			last = i
		}
	}
	e.keyed = last >= 0
	for i, args := range t.Commands {
		e.add(args, i < last)
	}
	e.commitPending()
	e.reply()
}

// execution is the state of one EXEC. Keyed commands take effect as one transaction, with flushes and swaps (see
// exec_flush.go). Messages published between them are sent after the commit, and harmless queries run ahead of it. Any
// other command, such as HELLO, cannot be part of a transaction, and splits the EXEC into two.
type execution struct {
	r       *command.Request
	watched []frontend.Watched
	pending []queued // commands of the next transaction
	replies int
	out     resp.Writer
	began   bool
	failed  bool // no further command runs
	keyed   bool // at least one command has keys

	admission command.Admission // for the next transaction
}

// queued is a queued command with its Spec.
type queued struct {
	spec  *command.Spec
	args  [][]byte
	reply []byte // set if already known; spec is nil if ACL denied the command
}

// add processes the next command. If it cannot join the pending commands, they are committed first. keysFollow says
// that a keyed command comes later.
func (e *execution) add(args [][]byte, keysFollow bool) {
	h := e.r.Handler
	spec := h.Table().Find(args)
	own := &resp.Writer{Proto: e.r.Session.Out.Proto}
	// The ACL rules may have changed since the command was queued, and a command after QUORUM was never checked.
	if errText := h.Authorize(e.r.Session, spec, args, acl.Multi); errText != "" {
		own.Error("NOPERM " + errText)
		e.pending = append(e.pending, queued{reply: own.Buf})
		return
	}
	h.Stats.AddCalls(command.CallCount{Spec: spec, Calls: 1})
	if joinsTxn(spec) || (keysFollow && spec.Publishes()) ||
		(e.keyed && (readsKeyspace(spec) || looksUpScripts(spec))) || e.includes(spec) {
		e.pending = append(e.pending, queued{spec: spec, args: args})
		return
	}
	r := e.request(spec, args, own)
	switch {
	case spec.Inner != nil:
		if inner := spec.Inner(r); inner != nil {
			errText := admitInner(h, inner)
			if errText == "" {
				e.r.Quorum = strongest(e.r.Quorum, r.Quorum)
				e.add(inner, keysFollow)
				return
			}
			own.Error(errText)
		}
		e.pending = append(e.pending, queued{spec, args, own.Buf})
	case keysFollow && mayRunAhead(spec) && !e.failed:
		r.RunLocal()
		e.pending = append(e.pending, queued{spec, args, own.Buf})
	default:
		e.runBetween(r)
	}
}

// request returns the request for a queued command that runs outside a transaction.
func (e *execution) request(spec *command.Spec, args [][]byte, reply *resp.Writer) *command.Request {
	h := e.r.Handler
	one := h.NewRequest(e.r.Session, spec, args, e.r.Quorum)
	one.Ctx, one.Reply, one.Queued = e.r.Ctx, reply, true
	return &one
}

// admitInner returns the error for a command after QUORUM that could not have been queued by itself. Otherwise it
// restores the command's canonical name.
func admitInner(h *command.Handler, args [][]byte) (errText string) {
	spec := h.PublicTable().Find(args)
	switch {
	case spec == nil:
		return h.PublicTable().Unknown(args)
	case !spec.ArityOK(len(args)):
		return command.WrongArity(spec)
	case spec.Flags&command.NoMulti != 0 || spec.RunsInMulti():
		return errNotInMulti
	}
	h.Canonicalize(spec, args)
	return ""
}

// runBetween commits the pending commands, and then runs r outside a transaction.
func (e *execution) runBetween(r *command.Request) {
	e.commitPending()
	if e.failed {
		return
	}
	r.Reply, e.out.Proto = &e.out, e.r.Session.Out.Proto
	r.Databases = r.Handler.Cluster.Databases() // the transaction may have swapped them
	replyStart := len(e.out.Buf)
	r.RunLocal()
	e.admission.Committed = true
	e.admission.Granted = e.admission.Granted || r.Spec().Flags&command.WriteFlag != 0
	r.Handler.Show(r.Session, r.Spec(), r.Args)
	if len(e.out.Buf) > replyStart { // CLIENT REPLY OFF has none
		e.replies++
	}
}

// joinsTxn reports whether a queued command always runs inside the transaction.
func joinsTxn(s *command.Spec) bool { return s.OnKeys() || harmless(s) }

// mayRunAhead reports whether a keyless command is safe to run before its transaction, even if that then fails.
func mayRunAhead(s *command.Spec) bool {
	switch s.FullName() {
	case "unwatch", "info", "role", "lastsave", "wait", "config|get", "acl|whoami", "script|load",
		"script|exists", "function|list",
		"client|id", "client|getname", "client|info", "client|list":
		return true
	}
	container, _, _ := strings.Cut(s.FullName(), "|")
	return container == "command" || container == "pubsub"
}

// harmless reports whether a keyless command changes at most the selected database, so that it may run inside a
// transaction, and repeatedly.
func harmless(s *command.Spec) bool {
	switch s.FullName() {
	case "select", "ping", "echo", "time":
		return true
	default:
		return false
	}
}

// strongest returns the quorum that satisfies both a and b.
func strongest(a, b quorum.Choice) quorum.Choice {
	return quorum.Choice{R: max(a.R, b.R), W: max(a.W, b.W), Strict: max(a.Strict, b.Strict)}
}

// execTxn is one transaction of an EXEC.
type execTxn struct {
	keys         []object.Key
	readOnly     bool
	precondition func(*Txn) bool // reports that no watched key has changed
	commands     func(*Txn)
	deferredOps  deferred    // set by the latest run
	End          func(error) // applies the outcome to the execution
}

// run is the transaction function. A slow script interrupts it with ErrSlowScript.
func (t *execTxn) run(s *Txn) {
	s.interruptible = true
	if t.precondition(s) {
		t.commands(s)
	}
	t.deferredOps = s.deferredOps
}

// waits reports whether finish may block after a run with this outcome.
func (t *execTxn) waits(err error) bool {
	return errors.Is(err, ErrSlowScript) || (err == nil && !t.deferredOps.empty())
}

// finish reruns a slow script optimistically, runs deferred work, and reports the outcome to End.
func (t *execTxn) finish(r *command.Request, err error) {
	if errors.Is(err, ErrSlowScript) {
		t.deferredOps, err = runFuncOptimistic(r, t.keys, t.readOnly, t.precondition, t.commands)
	}
	if err == nil {
		err = finishDeferred(r, t.deferredOps)
	}
	t.End(err)
}

// nameKeys adds the keys that the commands name, and clears readOnly if any of them writes.
func (t *execTxn) nameKeys(pending []queued, r *command.Request) {
	db, databases := r.Session.DB, r.Handler.Cluster.Databases()
	var buf [command.UsualKeys][]byte
	for _, q := range pending {
		if q.reply != nil {
			continue
		}
		n, ok := redisint.Parse(q.args[len(q.args)-1])
		if ok && q.spec.FullName() == "select" && n >= 0 && n <= math.MaxUint8 {
			db = uint8(n)
		}
		if q.spec.OnKeys() {
			t.keys = appendKeys(t.keys, databases.Stored(db), q.spec.AppendKeyNames(buf[:0], q.args))
		}
		t.readOnly = t.readOnly && q.spec.ChangesNothing()
	}
}

// newTxn turns the pending commands into a transaction. Only the first one of an EXEC checks the watched keys.
func (e *execution) newTxn() execTxn {
	pending := e.pending
	e.pending = nil
	db := e.r.Session.DB
	out := execTxn{readOnly: true, keys: make([]object.Key, 0, len(pending)+len(e.watched))}
	out.nameKeys(pending, e.r)
	var watched []frontend.Watched
	if !e.began {
		watched = e.watched
	}
	e.began = true
	for _, w := range watched {
		out.keys = append(out.keys, object.Key{DB: w.DB, Name: w.Name})
	}
	changed, granted := false, false
	replyStart, replies := len(e.out.Buf), e.replies
	partly := replies > 0
	out.precondition = func(s *Txn) bool {
		changed = s.changed(watched)
		return !changed
	}
	out.commands = func(s *Txn) {
		s.admission = e.admission
		e.out.Buf, e.replies = e.out.Buf[:replyStart], replies
		e.out.Proto = s.session.Out.Proto
		for _, q := range pending {
			if !s.doQueued(&e.out, q) {
				return
			}
			e.replies++
		}
		if s.admission.Refused && s.admission.Granted { // a script was refused, and later commands would write
			s.Access.Refuse(command.ErrExecOOM)
		}
		db, granted = s.session.DB, s.admission.Granted
	}
	out.End = func(err error) {
		e.admission = command.Admission{Granted: granted, Committed: true}
		switch {
		case err != nil:
			e.failed = true
			if partly {
				err = inDoubt(err)
			}
			e.r.FailErr(err)
		case changed:
			e.failed = true
			e.r.Reply.NullArray()
		case db != e.r.Session.DB:
			e.r.Session.Update(func() { e.r.Session.DB = db })
		}
	}
	return out
}

// doQueued runs a queued command. It reports false if the run will be discarded.
func (s *Txn) doQueued(w *resp.Writer, q queued) bool {
	flushed := s.flushBefore(q)
	if !flushed {
		return false
	}
	if q.reply != nil {
		w.Raw(q.reply)
	} else if ran := s.call(w, q.spec, q.args); !ran {
		return false
	}
	if q.spec != nil {
		s.showSent(q.spec, q.args)
	}
	if len(w.Buf) > s.h.LongestReply {
		s.Abort(errLongExecReply)
	}
	return !s.stopped()
}

// commitPending runs the pending commands as one transaction, and waits for it.
func (e *execution) commitPending() {
	if e.failed || (len(e.pending) == 0 && (e.began || len(e.watched) == 0)) {
		return
	}
	var s execTxn
	if slices.ContainsFunc(e.pending, queued.flushes) {
		s = e.newFlushingTxn()
	} else {
		s = e.newTxn()
	}
	s.finish(e.r, Atomically(e.r, s.keys, s.readOnly, s.run))
}

// reply writes the reply of EXEC, unless a failure has already written one.
func (e *execution) reply() {
	if !e.failed {
		e.r.Reply.Array(e.replies)
		e.r.Reply.Raw(e.out.Buf)
	}
}

// mayExec reports whether the session has queued commands, none of which ACL, maxmemory or
// min-replicas-to-write could reject.
func mayExec(h *command.Handler, s *frontend.Session) bool {
	t := &s.Transaction
	return s.Multi && !t.Aborted && len(t.Commands) > 0 && !h.MemoryFull() && !h.LacksReplicas(s) &&
		h.AllowsAll(s, t.Commands)
}

// MayStartExec reports whether StartExec can run the session's transaction. Otherwise EXEC's MayWait must.
func MayStartExec(h *command.Handler, s *frontend.Session) bool {
	for _, args := range s.Transaction.Commands {
		if !joinsTxn(h.Table().Find(args)) {
			return false
		}
	}
	return mayExec(h, s)
}

// StartExec runs EXEC as one transaction without a dedicated goroutine, and replies. It returns true if it has
// completed; otherwise done is called later.
func StartExec(r *command.Request, rec *command.Recorder, done func()) bool {
	t := &r.Session.Transaction
	e := &execution{r: r, watched: r.Session.Watched, pending: make([]queued, 0, len(t.Commands))}
	e.admission.Granted = true
	for _, args := range t.Commands {
		spec := r.Handler.Table().Find(args)
		e.pending = append(e.pending, queued{spec: spec, args: args})
		rec.Count(spec)
	}
	command.EndMulti(r.Session)
	s := e.newTxn()
	ended := func(err error) {
		s.finish(r, err)
		e.reply()
	}
	later := func(err error) {
		ended(err)
		done()
	}
	completed, err := beginTransaction(r, s.keys, s.readOnly, s.run, func(err error) {
		if s.waits(err) {
			go later(err)
		} else {
			later(err)
		}
	})
	switch {
	case completed && s.waits(err):
		go later(err)
		return false
	case completed:
		ended(err)
	}
	return completed
}

// admitTransaction applies maxmemory to a transaction before it runs. refusal is the reply to EXEC, or empty.
func admitTransaction(h *command.Handler, commands [][][]byte) (a command.Admission, refusal string) {
	if !h.MemoryFull() {
		return command.Admission{Granted: true}, ""
	}
	if slices.ContainsFunc(commands, h.DeniesOOM) {
		return a, command.ErrExecOOM.Error()
	}
	return a, ""
}

// mayRunOutOfDisk reports whether an EXEC of several transactions could be rejected for a nearly full disk after the
// first has committed.
func mayRunOutOfDisk(h *command.Handler, commands [][][]byte) bool {
	if !h.DiskFull() {
		return false
	}
	var split, grows bool
	for _, args := range commands {
		spec := h.Table().Find(args)
		split = split || (!joinsTxn(spec) && !spec.Publishes() && !mayRunAhead(spec))
		grows = grows || h.DeniesOOM(args) || (spec.IsScript && !spec.ChangesNothing())
	}
	return split && grows
}
