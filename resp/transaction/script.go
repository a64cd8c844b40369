package transaction

import (
	"bytes"
	"time"

	"github.com/kindredkv/kindred/resp"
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

// LongestHeld is about how long a script may keep the keys that it works on from others.
const LongestHeld = 10 * time.Millisecond

// permitted says why the flags of a script or function do not let the command run it; empty when they do.
func permitted(r *command.Request, flags script.Flags) string {
	switch {
	case flags&script.Undeclared != 0:
		return ""
	case flags&script.NoCluster != 0 && r.Session.Persona == frontend.Cluster:
		return ErrClusterFlag
	case r.Spec().Flags&command.ReadOnly != 0 && flags&script.NoWrites == 0:
		return ErrWritesInRO
	case command.NeedsMemory(flags) && (Of(r) == nil || !Of(r).admission.Granted) && r.Handler.Full():
		return command.ErrOutOfMemory
	}
	return ""
}

// grants reports whether a script with these flags, once it is permitted, may write whatever memory there is.
func grants(flags script.Flags) bool { return flags&(script.Undeclared|script.NoWrites) == 0 }

// AdmitScript is the error of a script with these flags; empty when it may run. A transaction notes the decision.
func AdmitScript(r *command.Request, flags script.Flags) (refusal string) {
	refusal = permitted(r, flags)
	if s := Of(r); s != nil {
		s.admission.Refused = s.admission.Refused || refusal == command.ErrOutOfMemory
		s.admission.Granted = s.admission.Granted || refusal == "" && grants(flags)
	}
	return refusal
}

// Interruptible reports whether a script that takes long is to be aborted with ErrSlowScript, and run without locks.
func (s *Txn) Interruptible() bool { return s.mayLeave }

// HoldsLocks reports whether others wait for the keys that a script uses.
func (s *Txn) HoldsLocks() bool { return s.record == nil }

// ScriptReply is the memory for the reply to a script's latest command.
func (s *Txn) ScriptReply() *resp.Writer { return &s.scripting.reply }

// RunScript gives a call its memory and limits, and has run execute it. What a script selects is for itself.
func (s *Txn) RunScript(call *script.Call, run func()) {
	call.Room = &s.scripting.args
	memory := ScriptMemory
	if s.mayLeave {
		call.Quick, memory = quickMemory, quickMemory
	}
	s.boundReplies(min(memory/2, s.h.LongestReply)) // a reply exists twice while the script takes it
	s.Access.Written()                              // begins the count
	db := s.session.DB
	run()
	s.session.DB = db
	s.boundReplies(0)
}

// RejectInScript counts a command that a script may not call.
func (s *Txn) RejectInScript(spec *command.Spec) { s.scripting.calls.of(spec).Rejected++ }

// CallInScript runs a command of a script, with its reply in w, which is empty. It reports false when the script has to
// end instead.
func (s *Txn) CallInScript(w *resp.Writer, spec *command.Spec, args [][]byte) bool {
	s.h.OwnName(spec, args)
	ran := s.call(w, spec, args)
	if !ran {
		return false
	}
	if s.mayLeave && bytes.HasPrefix(w.Buf, []byte("-"+command.ErrReplyTooLong)) {
		s.Abort(ErrSlowScript) // apart it has more memory
	}
	if s.ended {
		return false
	}
	// A refused command has no reply, and the script none of its effects.
	if why := s.Access.Refused(); why != nil && len(w.Buf) == 0 {
		w.Error(command.ErrorText(why))
	}
	count := s.scripting.calls.of(spec)
	count.Calls++
	if bytes.HasPrefix(w.Buf, []byte("-")) {
		count.Failed++
	}
	if !spec.Hidden(args) {
		s.show("lua", args)
	}
	return true
}

// Abort has the step fail for the sake of a script. It does not begin again with more keys.
func (s *Txn) Abort(why error) {
	s.missed, s.ended = nil, true
	s.Access.Drop(why)
}

// stopped reports whether the run is going to be dropped for another reason than keys that it lacks.
func (s *Txn) stopped() bool { return s.Access.Refused() != nil || s.scripting.answers.open != nil }

// scripting is the memory of a step's scripts, which run one after the other.
type scripting struct {
	answers answers
	calls   scriptCalls
	reply   resp.Writer // of the last command
	args    script.Room // the store looks at values until it has committed them
}

// clear follows the end of the step.
func (s *scripting) clear() {
	s.answers = answers{}
	s.args.Clear()
	if cap(s.reply.Buf) > keepReply {
		s.reply.Buf = nil
	}
}

// scriptCalls count the commands that the scripts of a run have called. Only the run that takes effect is added to
// INFO commandstats. Their time is that of the script.
type scriptCalls []command.CallCount

// of returns the counters of a command. They are valid until the next call.
func (c *scriptCalls) of(spec *command.Spec) *command.CallCount {
	for i := range *c {
		if (*c)[i].Spec == spec {
			return &(*c)[i]
		}
	}
	*c = append(*c, command.CallCount{Spec: spec})
	return &(*c)[len(*c)-1]
}
