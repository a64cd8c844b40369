package transaction

import (
	"errors"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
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
		refusal = r.Handler.ErrorTextFor(s, cluster.ErrNoRoom)
	}
	if r.Handler.LacksReplicas(s) && slices.ContainsFunc(t.Commands, r.Handler.Table().Writes) {
		refusal = command.ErrExecNoReplicas
	}
	if refusal != "" {
		r.Fail(refusal)
		return
	}
	e := execution{r: r, watched: watched, firstDB: s.DB, admission: admitted}
	last := -1 // index of the last keyed command
	for i, args := range t.Commands {
		if spec := r.Handler.Table().Find(args); spec.OnKeys() || spec.Inner != nil ||
			(len(watched) > 0 && spec.ChangesDatabases()) {
			last, e.mixesQuorums = i, e.mixesQuorums || spec.Inner != nil
		}
	}
	e.keyed = last >= 0 || len(watched) > 0
	if spec := e.splitsSerial(t.Commands); spec != nil {
		r.Fail(command.ExecAbortPrefix + "'" + spec.FullName() + "' would split a transaction on serial keys")
		return
	}
	if len(watched) > 0 {
		e.require(r.Quorum)
	}
	for i, args := range t.Commands {
		refusedInner := e.add(args, s.Quorum, i < last) // a queued QUORUM changes the connection's
		if refusedInner {
			t.Commands[i], _ = command.CutInner(args) // Recorder.RanQueued counts what is left
		}
	}
	e.commitPending()
	e.reply()
}

// execution is the state of one EXEC. Keyed commands take effect as one transaction, with flushes and swaps (see
// databases.go). Messages published between them are sent after the commit, and harmless queries run ahead of it. Any
// other command, such as HELLO, cannot be part of a transaction, and splits the EXEC into two.
type execution struct {
	r       *command.Request
	watched []frontend.Watched // until the first transaction that writes takes them
	firstDB uint8              // selected again if a watched key has changed
	pending []queued           // commands of the next transaction
	replies int
	out     resp.Writer
	failed  bool // no further command runs
	keyed   bool // at least one command has keys, or keys are watched

	admission    command.Admission // for the next transaction
	mixesQuorums bool              // a command may have its own
}

// queued is a queued command with its Spec.
type queued struct {
	spec  *command.Spec
	args  [][]byte
	reply []byte // set if already known; spec is nil if ACL denied the command
}

func (q queued) hasEffect() bool { return q.reply == nil && q.spec.HasEffect() }

// add processes the next command. If it cannot join the pending commands, they are committed first. keysFollow says
// that a keyed command comes later. It reports whether the command is a QUORUM that has not run a command after it.
func (e *execution) add(args [][]byte, quorum ring.Quorum, keysFollow bool) (refusedInner bool) {
	h := e.r.Handler
	spec := h.Table().Find(args)
	own := &resp.Writer{Proto: e.r.Session.Out.Proto}
	// The ACL rules may have changed since the command was queued, and a command after QUORUM was never checked.
	if errText := h.Authorize(e.r.Session, spec, args, acl.Multi); errText != "" {
		own.Error("NOPERM " + errText)
		e.pending = append(e.pending, queued{reply: own.Buf})
		return false
	}
	if e.joins(spec, keysFollow) {
		if !harmless(spec) {
			e.require(quorum)
		}
		e.pending = append(e.pending, queued{spec: spec, args: args})
		return false
	}
	r := e.request(spec, args, quorum, own)
	switch {
	case spec.Inner != nil:
		if inner := spec.Inner(r); inner != nil {
			errText := admitInner(h, e.r.Session, inner)
			if errText == "" {
				return e.add(inner, r.Quorum, keysFollow)
			}
			own.Error(errText)
		}
		e.pending = append(e.pending, queued{spec, args, own.Buf})
		return true
	case keysFollow && mayRunAhead(spec) && !e.failed:
		r.RunLocal()
		e.pending = append(e.pending, queued{spec, args, own.Buf})
	default:
		watched, hasEffect := e.watched, slices.ContainsFunc(e.pending, queued.hasEffect)
		e.runBetween(r)
		if keysFollow && !hasEffect { // the next transaction can still be aborted
			e.watched = watched
		}
	}
	return false
}

// joins reports whether a command can join the pending commands.
func (e *execution) joins(spec *command.Spec, keysFollow bool) bool {
	return joinsTxn(spec) || (keysFollow && spec.Publishes()) ||
		(e.keyed && (readsKeyspace(spec) || looksUpScripts(spec) || (spec.ChangesDatabases() && !e.r.Session.Replay)))
}

// request returns the request for a queued command that runs outside a transaction.
func (e *execution) request(spec *command.Spec, args [][]byte, quorum ring.Quorum, w *resp.Writer) *command.Request {
	h := e.r.Handler
	one := h.NewRequest(e.r.Session, spec, args, quorum)
	one.Ctx, one.Reply, one.Queued = e.r.Ctx, w, true
	return &one
}

// admitInner returns the error for a command after QUORUM that could not have been queued by itself. Otherwise it
// accepts the command.
func admitInner(h *command.Handler, s *frontend.Session, args [][]byte) (errText string) {
	spec := h.PublicTable().Find(args)
	switch {
	case spec == nil:
		return h.PublicTable().Unknown(args)
	case !spec.ArityOK(len(args)):
		return command.WrongArity(spec)
	case spec.Flags&command.NoMulti != 0 || spec.RunsInMulti():
		return errNotInMulti
	}
	h.Accept(s, spec, args)
	return ""
}

// runBetween commits the pending commands, and then runs r outside a transaction.
func (e *execution) runBetween(r *command.Request) {
	e.commitPending()
	if e.failed {
		return
	}
	if !e.mixesQuorums {
		r.Quorum = e.r.Quorum // that of MULTI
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
		"script|exists", "function|list", "cluster|keyslot",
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

// require raises the transaction's quorum to that of a command. Unset values count as the configured ones.
func (e *execution) require(quorum ring.Quorum) {
	if e.mixesQuorums {
		e.r.Quorum = e.r.Quorum.Max(quorum.Or(e.r.Settings().Quorum()))
	}
}

// doQueued runs a queued command. It reports false if the run will be discarded.
func (s *Txn) doQueued(w *resp.Writer, q queued) bool {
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
	if e.failed || (len(e.pending) == 0 && len(e.watched) == 0) {
		return
	}
	var t execTxn
	t.begin(e)
	t.finish(Atomically(e.r, t.keys, t.readOnly, t.run))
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
