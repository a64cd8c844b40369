package command

import (
	"github.com/kindredkv/kindred/resp/script"
)

// At maxmemory a transaction or script is refused before its first write, or not at all. As in Redis:
//
//   - A command that may need memory is refused when it is queued, and again at EXEC. Either aborts the transaction.
//   - A function, or a script that begins with #!lua, counts as such a command unless it has the flag allow-oom or
//     no-writes.
//   - Any other script starts. Its commands are refused only until it has called its first write command.
//
// A nearly full disk refuses a transaction as a whole, so only an EXEC that is split into several transactions has to
// check the disk in advance.

// ErrExecOOM aborts a transaction at EXEC.
var ErrExecOOM = ReplyError(ExecAbortPrefix + ErrOutOfMemory)

// ExecAbortPrefix precedes the error for which EXEC itself is refused.
const ExecAbortPrefix = "EXECABORT Transaction discarded because of: "

// Admission records what was decided about memory for a command, script or transaction.
type Admission struct {
	Granted   bool // no further command is refused for maxmemory
	Refused   bool // a command was refused for maxmemory
	Committed bool // an earlier part of the EXEC has committed, so a nearly full disk refuses no command either
}

// Admit reports whether maxmemory lets a command run. The first write command grants all that follow it.
func (a *Admission) Admit(h *Handler, spec *Spec) bool {
	if !a.Granted && spec.Flags&DenyOOM != 0 && h.MemoryFull() {
		a.Refused = true
		return false
	}
	a.Granted = a.Granted || spec.Flags&WriteFlag != 0
	return true
}

// DeniesOOM reports whether a command is refused at maxmemory before it starts.
func (h *Handler) DeniesOOM(args [][]byte) bool {
	spec := h.table.Find(args)
	switch {
	case spec == nil || !spec.Fits(len(args)):
		return false
	case spec.Inner != nil:
		_, inner := CutInner(args)
		return len(inner) > 0 && h.DeniesOOM(inner)
	case spec.IsScript && !spec.ChangesNothing():
		return NeedsMemory(h.ScriptCache.Flags(spec, args[1]))
	}
	return spec.Flags&DenyOOM != 0
}

// NeedsMemory reports whether a script with these flags is refused at maxmemory before it starts.
func NeedsMemory(flags script.Flags) bool {
	return flags&(script.Undeclared|script.AllowOOM|script.NoWrites) == 0
}

// ScriptCache is what a transaction needs to know of scripts. *eval.Scripts implements it.
type ScriptCache interface {
	// Flags returns the flags of the script that EVAL, EVALSHA or FCALL would run, script.Undeclared if it is unknown.
	Flags(spec *Spec, name []byte) script.Flags
	// Cached returns the script that EVAL or EVALSHA would run, or nil if this node has yet to compile or fetch it.
	Cached(spec *Spec, name []byte) *script.Script
	// Remember caches the script of an EVAL that runs in another region, as running it here would.
	Remember(spec *Spec, text []byte)
}
