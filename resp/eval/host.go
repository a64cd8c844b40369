package eval

import (
	"bytes"
	"log/slog"
	"runtime"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/transaction"
)

// Errors returned to a script for the commands it calls.
const (
	errUnknownInScript = "ERR Unknown Redis command called from script"
	errArityInScript   = "ERR Wrong number of args calling Redis command from script"
	errNotInScript     = "ERR This Redis command is not allowed from script"
	ErrWriteInRO       = "ERR Write commands are not allowed from read-only scripts."
	errNotDebugged     = "ERR a script can't call this command under the debugger"
)

// scriptHost runs a script's commands in its transaction.
type scriptHost struct {
	r        *command.Request
	out      *resp.Writer
	readOnly bool
	dropped  bool // the script was aborted and will be retried
	slots    command.SlotRule
	debugged bool
	calls    int
	failure  []byte // the latest error reply of a command, until it is counted
	// lacksReplicas is decided when the script starts, so that none is refused between two writes.
	lacksReplicas bool
}

// yieldCalls is the number of commands after which a script yields the CPU. While the garbage collector occupies the
// other processors, clients would otherwise wait for the end of its time slice.
const yieldCalls = 256

// Call runs a command.
func (h *scriptHost) Call(args [][]byte, proto uint8) []byte {
	h.out.Buf, h.out.Proto = h.out.Buf[:0], proto
	s := transaction.Of(h.r)
	h.calls++
	if h.calls%yieldCalls == 0 && !s.Interruptible() {
		runtime.Gosched()
	}
	spec := h.r.Handler.PublicTable().Find(args)
	if s.AbortIfNotInSlot(spec, args) {
		h.dropped = true
		return nil
	}
	if refusal := h.checkCall(spec, args); refusal != "" {
		if spec != nil {
			s.RejectInScript(spec)
		}
		h.out.Error(refusal)
	} else if proceed := s.CallInScript(h.out, spec, args); !proceed {
		h.dropped = true
		return nil
	}
	if bytes.HasPrefix(h.out.Buf, []byte("-")) {
		h.countFailure(nil)
		h.failure = append(h.failure[:0], bytes.TrimSuffix(h.out.Buf, []byte("\r\n"))...)
	}
	return h.out.Buf
}

// countFailure counts the latest error of a command, unless result, the reply of the script, passes it on: the client's
// node counts that.
func (h *scriptHost) countFailure(result []byte) {
	if len(h.failure) > 0 && !bytes.HasPrefix(result, h.failure) {
		transaction.Of(h.r).CaughtInScript(h.failure)
	}
}

// checkCall returns the error for a command that the script may not call, or "" if it may.
func (h *scriptHost) checkCall(spec *command.Spec, args [][]byte) string {
	switch {
	case spec == nil:
		return errUnknownInScript
	case !spec.Fits(len(args)):
		return errArityInScript
	case !allowedInScripts(spec):
		return errNotInScript
	case h.debugged && spec.ChangesDatabases():
		return errNotDebugged
	case h.readOnly && (spec.Flags&command.WriteFlag != 0 || spec.Publishes()):
		return ErrWriteInRO
	case h.lacksReplicas && spec.Flags&command.WriteFlag != 0:
		return command.ErrNoReplicas
	}
	if refusal := h.slots.Refusal(spec, args); refusal != "" {
		return refusal
	}
	if refusal := transaction.Of(h.r).AuthorizeInScript(spec, args); refusal != "" {
		return "ERR ACL failure in script: " + refusal
	}
	return ""
}

// allowedInScripts reports whether scripts may call a command. Blocking commands, WAIT and WAITAOF are allowed, but
// return immediately. MIGRATE is not.
func allowedInScripts(s *command.Spec) bool {
	switch {
	case len(s.Subcommands) > 0, s.WaitsLong && s.OnKeys(), s.Flags&command.NoScript != 0 && s.Block == nil:
		return false
	}
	return s.Since != command.Kindred || s.OnKeys()
}

// MayCall reports whether the user may run a command.
func (h *scriptHost) MayCall(args [][]byte) (may bool, failure string) {
	switch spec := h.r.Handler.PublicTable().Find(args); {
	case spec == nil:
		return false, "Invalid command passed to redis.acl_check_cmd()"
	case !spec.ArityOK(len(args)):
		return false, "Wrong number of args for redis.acl_check_cmd()"
	default:
		return h.r.Handler.Allows(h.r.Session, spec, args), ""
	}
}

// Held returns the approximate bytes that the transaction holds for commands called by scripts.
func (h *scriptHost) Held() int { return transaction.Of(h.r).Held() }

// scriptLevels maps the levels of redis.log to log levels.
var scriptLevels = [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}

// Log writes a line of redis.log.
func (h *scriptHost) Log(level int, text string) {
	h.r.Handler.Logger.Log(h.r.Ctx, scriptLevels[level], "a script says: "+text)
}
