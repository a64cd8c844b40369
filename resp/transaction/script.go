package transaction

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// This file has what a script can do to its transaction. Package eval runs the scripts.

// Errors of scripts whose flags do not suit the command or the client.
const (
	ErrWritesInRO  = "ERR Can not execute a script with write flag using *_ro command."
	ErrClusterFlag = "ERR Can not run script on cluster, 'no-cluster' flag is set."
)

// MaxLockTime is about how long a script may hold its locks before it is interrupted.
const MaxLockTime = 4 * time.Millisecond

// permitted returns the error if the flags of a script or function forbid this request, and "" otherwise.
func permitted(r *command.Request, flags script.Flags) string {
	switch {
	case flags&script.Undeclared != 0:
		return ""
	case flags&script.NoCluster != 0 && r.OnClusterPort():
		return ErrClusterFlag
	case r.Spec().Flags&command.ReadOnly != 0 && flags&script.NoWrites == 0:
		return ErrWritesInRO
	case flags&script.NoWrites == 0 && r.Handler.LacksReplicas(r.Session):
		return command.ErrNoReplicas
	case command.NeedsMemory(flags) && (Of(r) == nil || !Of(r).admission.Granted) && r.Handler.MemoryFull():
		return command.ErrOutOfMemory
	}
	return ""
}

// grants reports whether a permitted script with these flags may write regardless of maxmemory.
func grants(flags script.Flags) bool { return flags&(script.Undeclared|script.NoWrites) == 0 }

// AdmitScript returns the error for a script with these flags, or "" if it may run. It records the decision in the
// request's transaction.
func AdmitScript(r *command.Request, flags script.Flags) (refusal string) {
	refusal = permitted(r, flags)
	if s := Of(r); s != nil {
		s.admission.Refused = s.admission.Refused || refusal == command.ErrOutOfMemory
		s.admission.Granted = s.admission.Granted || (refusal == "" && grants(flags))
	}
	return refusal
}

// Interruptible reports whether a slow script should be aborted with ErrSlowScript and rerun without locks.
func (s *Txn) Interruptible() bool { return s.interruptible }

// HoldsLocks reports whether the run holds locks, as opposed to being an optimistic trial run.
func (s *Txn) HoldsLocks() bool { return s.record == nil }

// InScript reports whether a script is running.
func (s *Txn) InScript() bool { return s.maxReply > 0 }

// ScriptStart returns the time for a script that is about to start. A batch has just read the clock.
func (s *Txn) ScriptStart() time.Time {
	if s.scripting.began.IsZero() {
		return s.h.Now()
	}
	return s.scripting.began
}

// ScriptReply returns the buffer for the reply to a script's latest command.
func (s *Txn) ScriptReply() *resp.Writer { return &s.scripting.reply }

// RunScript sets the buffers and limits of call, and calls run to execute it. A SELECT in the script does not outlast
// it.
func (s *Txn) RunScript(call *script.Call, run func()) {
	call.Arena, call.Seed = &s.scripting.args, s.scripting.seeds.Uint64()
	memory := ScriptMemory
	if s.interruptible {
		call.Quota, memory = quickMemory, quickMemory
	}
	s.boundReplies(min(memory/2, s.h.LongestReply)) // a reply exists twice while the script converts it
	s.Access.Written()                              // starts counting
	db := s.session.DB
	run()
	s.session.DB = db
	s.boundReplies(0)
}

// AuthorizeInScript returns why the user may not call a command, or "".
func (s *Txn) AuthorizeInScript(spec *command.Spec, args [][]byte) string {
	refusal, denial := s.h.Check(s.session, spec, args, acl.Script)
	if denial == nil {
		return refusal
	}
	d := &s.scripting.denials
	d.entries, d.bytes = append(d.entries, denial), d.bytes+resultOverhead+len(denial.Object)
	if d.bytes > maxDenialBytes {
		d.log(s.h, cmp.Or(s.scripting.client, s.session))
	}
	return refusal
}

// denials are a run's entries for ACL LOG. Only those of a script's last run are added, whether or not that commits.
type denials struct {
	entries []*acl.Entry
	bytes   int
}

// maxDenialBytes limits denials. A run that has more logs them at once, even if it is repeated.
const maxDenialBytes = 1 << 20

func (d *denials) log(h *command.Handler, client *frontend.Session) {
	for _, e := range d.entries {
		h.LogDenial(client, e)
	}
	*d = denials{}
}

// logFor is log for the request that has run the scripts.
func (d *denials) logFor(r *command.Request) {
	if len(d.entries) > 0 {
		r.NoteRunning()
		d.log(r.Handler, r.Session)
	}
}

// RejectInScript counts a command that a script may not call.
func (s *Txn) RejectInScript(spec *command.Spec) { s.scripting.calls.of(spec, "").Rejected++ }

// CaughtInScript counts the error reply of a command that did not become the reply of its script.
func (s *Txn) CaughtInScript(reply []byte) {
	s.scripting.calls.of(nil, string(command.ErrorCode(reply))).Failed++
}

// CallInScript runs a command of a script and writes its reply to w, which must be empty. It reports false if the
// script must end.
func (s *Txn) CallInScript(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	s.h.Canonicalize(spec, args)
	ran := s.call(w, spec, args)
	if !ran {
		return false
	}
	if s.interruptible && bytes.HasPrefix(w.Buf, []byte("-"+command.ErrReplyTooLong)) {
		s.Abort(ErrSlowScript) // an optimistic run has a higher memory limit
	}
	if s.ended || s.Access.Stopped() {
		return false
	}
	// A command that the store refused has no reply, and the whole script has no effect.
	if why := s.Access.Refused(); why != nil && len(w.Buf) == 0 {
		w.Error(s.h.ErrorTextFor(s.session, why))
	}
	count := s.scripting.calls.of(spec, "")
	count.Calls++
	if bytes.HasPrefix(w.Buf, []byte("-")) {
		count.Failed++
	}
	if !spec.Hidden(args) {
		s.show("lua", args)
	}
	return true
}

// Abort fails the transaction. It is not retried, even if it has found new keys.
func (s *Txn) Abort(why error) {
	s.missed, s.ended = nil, true
	s.Access.Abort(why)
}

// stopped reports whether the run will be discarded for a reason other than missing keys.
func (s *Txn) stopped() bool { return s.Access.Refused() != nil || s.scripting.queries.open != nil }

// scripting is the state shared by a transaction's scripts, which run sequentially.
type scripting struct {
	client   *frontend.Session // the original of Txn.session; nil at a coordinator
	queries  queryCache
	followed bool // has waited for the subscriptions of other nodes
	// seeds gives scripts the same random numbers and members in every run, so that they name the same keys.
	seeds   rand.PCG
	draws   *rand.Rand // from seeds; nil at a coordinator
	seed    uint64
	request command.Request // of the running script
	began   time.Time       // when the running script of a batch began; zero outside batches
	calls   scriptCalls
	denials denials
	reply   resp.Writer     // of the last command
	args    script.ArgArena // the store references values until it has committed them
}

// clear resets the state when the transaction has ended.
func (s *scripting) clear() {
	s.queries, s.request, s.began = queryCache{}, command.Request{}, time.Time{}
	s.client, s.followed, s.denials = nil, false, denials{}
	s.args.Clear()
	if cap(s.reply.Buf) > keepReply {
		s.reply.Buf = nil
	}
}

// scriptCalls count the commands that the scripts of a run have called. Only the run that takes effect is added to
// INFO commandstats. Their time is that of the script.
type scriptCalls []command.CallCount

// of returns the counters of a command or an error code. They are valid until the next call.
func (c *scriptCalls) of(spec *command.Spec, code string) *command.CallCount {
	for i := range *c {
		if (*c)[i].Spec == spec && (*c)[i].Code == code {
			return &(*c)[i]
		}
	}
	*c = append(*c, command.CallCount{Spec: spec, Code: code})
	return &(*c)[len(*c)-1]
}
