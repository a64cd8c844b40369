package command

import (
	"slices"

	"github.com/kindredkv/kindred/resp/script"
)

// At maxmemory a transaction or script is refused before its first write, or not at all. As in Redis:
//
//   - A command that may need memory is refused when it is queued, and again at EXEC. Either aborts the transaction.
//   - A function, or a script that begins with #!lua, counts as such a command unless it has the flag allow-oom or
//     no-writes.
//   - Any other script starts. Its commands are refused only until it has called its first write command.
//
// A nearly full disk refuses a step as a whole, so only a transaction of several steps has to check it in advance.

// errExecOOM aborts a transaction at EXEC.
var errExecOOM = ReplyError("EXECABORT Transaction discarded because of: " + ErrOutOfMemory)

// admission records what was decided about memory for a command, script or transaction.
type admission struct {
	granted   bool // no further command is refused for maxmemory
	refused   bool // a command was refused for maxmemory
	committed bool // an earlier step of the transaction has taken effect, so a nearly full disk refuses nothing either
}

// admit reports whether maxmemory lets a command run. The first write command grants all that follow it.
func (a *admission) admit(h *Handler, spec *Spec) bool {
	if !a.granted && spec.Flags&DenyOOM != 0 && h.Full() {
		a.refused = true
		return false
	}
	a.granted = a.granted || spec.Flags&WriteFlag != 0
	return true
}

// deniesOOM reports whether a command is refused at maxmemory before it starts.
func (h *Handler) deniesOOM(args [][]byte) bool {
	spec := h.table.Find(args)
	switch {
	case spec == nil || !spec.Fits(len(args)):
		return false
	case spec.Inner != nil:
		at := slices.IndexFunc(args, func(arg []byte) bool { return string(arg) == "--" })
		return at > 0 && at+1 < len(args) && h.deniesOOM(args[at+1:])
	case spec.Steps && !spec.ChangesNothing():
		return needsMemory(h.ScriptCache.Flags(spec, args[1]))
	}
	return spec.Flags&DenyOOM != 0
}

// needsMemory reports whether a script with these flags is refused at maxmemory before it starts.
func needsMemory(flags script.Flags) bool {
	return flags&(script.Undeclared|script.AllowOOM|script.NoWrites) == 0
}

// admitTransaction decides about a transaction before any of its commands runs. refusal is the reply to EXEC, or empty.
func (h *Handler) admitTransaction(commands [][][]byte) (a admission, refusal string) {
	if !h.Full() {
		return admission{granted: true}, ""
	}
	if slices.ContainsFunc(commands, h.deniesOOM) {
		return a, errExecOOM.Error()
	}
	return a, ""
}

// lacksDisk reports whether a transaction of several steps could be refused for a nearly full disk after its first.
func (h *Handler) lacksDisk(commands [][][]byte) bool {
	if !h.Short() {
		return false
	}
	var split, grows bool
	for _, args := range commands {
		spec := h.table.Find(args)
		split = split || !spec.joinsStep() && !spec.Publishes() && !spec.mayRunAhead()
		grows = grows || h.deniesOOM(args) || spec.Steps && !spec.ChangesNothing()
	}
	return split && grows
}
