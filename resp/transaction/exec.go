package transaction

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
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
	if t.Faulty {
		r.Fail(ErrExecAbort)
		return
	}
	admitted, refusal := admitTransaction(r.Handler, t.Commands)
	if refusal == "" && lacksDisk(r.Handler, t.Commands) {
		refusal = command.ErrNoRoom
	}
	if refusal != "" {
		r.Fail(refusal)
		return
	}
	e := execution{r: r, watched: watched, admission: admitted}
	last := -1 // of the commands on keys
	for i, args := range t.Commands {
		if spec := r.Handler.Table().Find(args); spec.OnKeys() || spec.Inner != nil {
			last = i
		}
	}
	e.keyed = last >= 0
	for i, args := range t.Commands {
		e.add(args, i < last)
	}
	e.flush()
	e.reply()
}

// execution runs the commands of a transaction. Those on keys take effect together, as one step, with flushes and swaps
// (see exec_flush.go). Of other commands between them, messages go out when the step has taken effect, and questions
// are answered ahead of it. The rest, as HELLO, cannot be part of it: they run between two steps.
type execution struct {
	r       *command.Request
	watched []frontend.Watched
	stretch []queued // commands on keys
	replies int
	out     resp.Writer
	began   bool
	failed  bool // nothing more is run
	keyed   bool // some command is on keys

	admission command.Admission // of the next step
}

// queued is a command of a transaction with its row.
type queued struct {
	spec  *command.Spec
	args  [][]byte
	reply []byte // when it has one already; spec is nil for a command that the user may not run
}

// add takes the next command, and runs those before it when it cannot be part of one step with them. amid says that
// commands on keys follow.
func (e *execution) add(args [][]byte, amid bool) {
	h := e.r.Handler
	spec := h.Table().Find(args)
	own := &resp.Writer{Proto: e.r.Session.Out.Proto}
	// The rules may have changed since the command was queued, and nobody has looked at a command behind QUORUM.
	if fault := h.Authorize(e.r.Session, spec, args, acl.Multi); fault != "" {
		own.Error("NOPERM " + fault)
		e.stretch = append(e.stretch, queued{reply: own.Buf})
		return
	}
	h.Stats.AddCalls(command.CallCount{Spec: spec, Calls: 1})
	if joinsStep(spec) || amid && spec.Publishes() || e.keyed && (readsKeyspace(spec) || looksUpScripts(spec)) ||
		e.includes(spec) {
		e.stretch = append(e.stretch, queued{spec: spec, args: args})
		return
	}
	r := e.request(spec, args, own)
	switch {
	case spec.Inner != nil:
		if inner := spec.Inner(r); inner != nil {
			fault := admitInner(h, inner)
			if fault == "" {
				e.r.Quorum = strongest(e.r.Quorum, r.Quorum)
				e.add(inner, amid)
				return
			}
			own.Error(fault)
		}
		e.stretch = append(e.stretch, queued{spec, args, own.Buf})
	case amid && mayRunAhead(spec) && !e.failed:
		r.RunHere()
		e.stretch = append(e.stretch, queued{spec, args, own.Buf})
	default:
		e.between(r)
	}
}

// request is a command of the transaction that runs outside a step.
func (e *execution) request(spec *command.Spec, args [][]byte, reply *resp.Writer) *command.Request {
	h := e.r.Handler
	one := h.NewRequest(e.r.Session, spec, args, e.r.Quorum)
	one.Ctx, one.Reply, one.Queued = e.r.Ctx, reply, true
	return &one
}

// admitInner is the error of a command behind QUORUM that could not have been queued by itself. Any other gets its own
// name.
func admitInner(h *command.Handler, args [][]byte) (fault string) {
	spec := h.PublicTable().Find(args)
	switch {
	case spec == nil:
		return h.PublicTable().Unknown(args)
	case !spec.ArityOK(len(args)):
		return command.WrongArity(spec)
	case spec.Flags&command.NoMulti != 0 || spec.RunsInMulti():
		return errNotInMulti
	}
	h.OwnName(spec, args)
	return ""
}

// between runs a command when those before it have taken effect.
func (e *execution) between(r *command.Request) {
	if e.flush(); e.failed {
		return
	}
	r.Reply, e.out.Proto = &e.out, e.r.Session.Out.Proto
	r.Databases = r.Handler.Cluster.Databases() // the step may have swapped them
	mark := len(e.out.Buf)
	r.RunHere()
	e.admission.Committed = true
	e.admission.Granted = e.admission.Granted || r.Spec().Flags&command.WriteFlag != 0
	r.Handler.Show(r.Session, r.Spec(), r.Args)
	if len(e.out.Buf) > mark { // CLIENT REPLY OFF has none
		e.replies++
	}
}

// joinsStep reports whether a command of a transaction is always part of a step.
func joinsStep(s *command.Spec) bool { return s.OnKeys() || harmless(s) }

// mayRunAhead reports whether a command on no key does no harm when it runs ahead of its transaction, also of one that
// fails.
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

// harmless reports whether a command on no key changes nothing but the database that the next ones are for, so that it
// may run in a step, and more than once.
func harmless(s *command.Spec) bool {
	switch s.FullName() {
	case "select", "ping", "echo", "time":
		return true
	default:
		return false
	}
}

// strongest is what two choices ask for together.
func strongest(a, b quorum.Choice) quorum.Choice {
	return quorum.Choice{R: max(a.R, b.R), W: max(a.W, b.W), Strict: max(a.Strict, b.Strict)}
}

// stretchStep is a stretch of a transaction as one step.
type stretchStep struct {
	keys     []object.Key
	readOnly bool
	may      func(*Txn) bool // no watched key has changed
	commands func(*Txn)
	last     deferred    // by the latest run
	End      func(error) // what follows from how it has ended
}

// body runs the stretch, unless a script of it takes long.
func (t *stretchStep) body(s *Txn) {
	s.mayLeave = true
	if t.may(s) {
		t.commands(s)
	}
	t.last = s.last
}

// waits reports whether finish may wait after a run with that outcome.
func (t *stretchStep) waits(err error) bool {
	return errors.Is(err, ErrSlowScript) || err == nil && !t.last.empty()
}

// finish follows a run of body.
func (t *stretchStep) finish(r *command.Request, err error) {
	if errors.Is(err, ErrSlowScript) {
		t.last, err = bodyApart(r, t.keys, t.readOnly, t.may, t.commands)
	}
	if err == nil {
		err = finishDeferred(r, t.last)
	}
	t.End(err)
}

// nameKeys adds the keys that commands name, and notes whether any writes.
func (t *stretchStep) nameKeys(stretch []queued, r *command.Request) {
	db, databases := r.Session.DB, r.Handler.Cluster.Databases()
	var room [command.UsualKeys][]byte
	for _, q := range stretch {
		if q.reply != nil {
			continue
		}
		n, ok := command.ParseInt(q.args[len(q.args)-1])
		if ok && q.spec.FullName() == "select" && n >= 0 && n <= math.MaxUint8 {
			db = uint8(n)
		}
		if q.spec.OnKeys() {
			t.keys = appendKeys(t.keys, databases.Stored(db), q.spec.AppendKeyNames(room[:0], q.args))
		}
		t.readOnly = t.readOnly && q.spec.ChangesNothing()
	}
}

// step makes a step of the commands on keys that were collected.
func (e *execution) step() stretchStep {
	stretch := e.stretch
	e.stretch = nil
	db := e.r.Session.DB
	out := stretchStep{readOnly: true, keys: make([]object.Key, 0, len(stretch)+len(e.watched))}
	out.nameKeys(stretch, e.r)
	var watched []frontend.Watched
	if !e.began {
		watched = e.watched
	}
	e.began = true
	for _, w := range watched {
		out.keys = append(out.keys, object.Key{DB: w.DB, Name: w.Name})
	}
	changed, granted := false, false
	mark, replies := len(e.out.Buf), e.replies
	partly := replies > 0
	out.may = func(s *Txn) bool {
		changed = s.changed(watched)
		return !changed
	}
	out.commands = func(s *Txn) {
		s.admission = e.admission
		e.out.Buf, e.replies = e.out.Buf[:mark], replies
		e.out.Proto = s.session.Out.Proto
		for _, q := range stretch {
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

// doQueued runs a command of a transaction. It reports false when the run is going to be dropped.
func (s *Txn) doQueued(w *resp.Writer, q queued) bool {
	switch {
	case q.reply != nil:
		w.Raw(q.reply)
	case !s.call(w, q.spec, q.args):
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

// flush runs the commands on keys that were collected, as one step.
func (e *execution) flush() {
	if e.failed || len(e.stretch) == 0 && (e.began || len(e.watched) == 0) {
		return
	}
	var s stretchStep
	if slices.ContainsFunc(e.stretch, queued.flushes) {
		s = e.flushingStep()
	} else {
		s = e.step()
	}
	s.finish(e.r, Atomically(e.r, s.keys, s.readOnly, s.body))
}

// reply replies when all has been run.
func (e *execution) reply() {
	if !e.failed {
		e.r.Reply.Array(e.replies)
		e.r.Reply.Raw(e.out.Buf)
	}
}

// mayExec reports whether the session has a transaction of which nothing is refused.
func mayExec(h *command.Handler, s *frontend.Session) bool {
	t := &s.Transaction
	return s.Multi && !t.Faulty && len(t.Commands) > 0 && !h.Full() && h.AllowsAll(s, t.Commands)
}

// MayStartExec reports whether StartExec can run the session's transaction. Otherwise EXEC's MayWait has to.
func MayStartExec(h *command.Handler, s *frontend.Session) bool {
	for _, args := range s.Transaction.Commands {
		if !joinsStep(h.Table().Find(args)) {
			return false
		}
	}
	return mayExec(h, s)
}

// StartExec runs EXEC without a goroutine of its own, and replies. It completes as Cluster.Execute does.
func StartExec(r *command.Request, rec *command.Recorder, done func()) bool {
	t := &r.Session.Transaction
	e := &execution{r: r, watched: r.Session.Watched, stretch: make([]queued, 0, len(t.Commands))}
	e.admission.Granted = true
	for _, args := range t.Commands {
		spec := r.Handler.Table().Find(args)
		e.stretch = append(e.stretch, queued{spec: spec, args: args})
		rec.Count(spec)
	}
	command.EndMulti(r.Session)
	s := e.step()
	ended := func(err error) {
		s.finish(r, err)
		e.reply()
	}
	later := func(err error) {
		ended(err)
		done()
	}
	over, err := beginTransaction(r, s.keys, s.readOnly, s.body, func(err error) {
		if s.waits(err) {
			go later(err)
		} else {
			later(err)
		}
	})
	switch {
	case over && s.waits(err):
		go later(err)
		return false
	case over:
		ended(err)
	}
	return over
}

// admitTransaction decides about a transaction before any of its commands runs. refusal is the reply to EXEC, or empty.
func admitTransaction(h *command.Handler, commands [][][]byte) (a command.Admission, refusal string) {
	if !h.Full() {
		return command.Admission{Granted: true}, ""
	}
	if slices.ContainsFunc(commands, h.DeniesOOM) {
		return a, command.ErrExecOOM.Error()
	}
	return a, ""
}

// lacksDisk reports whether a transaction of several steps could be refused for a nearly full disk after its first.
func lacksDisk(h *command.Handler, commands [][][]byte) bool {
	if !h.Short() {
		return false
	}
	var split, grows bool
	for _, args := range commands {
		spec := h.Table().Find(args)
		split = split || !joinsStep(spec) && !spec.Publishes() && !mayRunAhead(spec)
		grows = grows || h.DeniesOOM(args) || spec.Steps && !spec.ChangesNothing()
	}
	return split && grows
}
