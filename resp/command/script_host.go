package command

import (
	"bytes"
	"log/slog"

	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
)

// Errors that the commands of scripts get.
const (
	errUnknownInScript = "ERR Unknown Redis command called from script"
	errArityInScript   = "ERR Wrong number of args calling Redis command from script"
	errNotInScript     = "ERR This Redis command is not allowed from script"
	ErrWriteInRO       = "ERR Write commands are not allowed from read-only scripts."
	errNotDebugged     = "ERR a script can't call this command under the debugger"
)

// scriptHost runs the commands of a script as part of its step.
type scriptHost struct {
	r        *Request
	out      *resp.Writer
	readOnly bool
	dropped  bool // the script has been ended, to begin again
	slots    scriptSlots
	debugged bool
}

// Call runs a command.
func (h *scriptHost) Call(args [][]byte, proto uint8) []byte {
	h.out.Buf, h.out.Proto = h.out.Buf[:0], proto
	s := h.r.Step
	spec := s.h.public.Find(args)
	if refusal := h.refuse(spec, args); refusal != "" {
		if spec != nil {
			s.scripting.calls.of(spec).rejected++
		}
		h.out.Error(refusal)
		return h.out.Buf
	}
	s.h.ownName(spec, args)
	if !s.call(h.out, spec, args) {
		h.dropped = true
		return nil
	}
	if s.mayLeave && bytes.HasPrefix(h.out.Buf, []byte("-"+ErrReplyTooLong)) {
		s.end(errSlowScript) // apart it has more memory
	}
	if s.ended {
		h.dropped = true
		return nil
	}
	// A refused command has no reply, and the script none of its effects.
	if why := s.Access.Refused(); why != nil && len(h.out.Buf) == 0 {
		h.out.Error(ErrorText(why))
	}
	count := s.scripting.calls.of(spec)
	count.calls++
	if bytes.HasPrefix(h.out.Buf, []byte("-")) {
		count.failed++
	}
	if !spec.hidden(args) {
		s.show("lua", args)
	}
	return h.out.Buf
}

// refuse is the error of a command that the script may not call; empty for none.
func (h *scriptHost) refuse(spec *Spec, args [][]byte) string {
	switch {
	case spec == nil:
		return errUnknownInScript
	case !spec.Fits(len(args)):
		return errArityInScript
	case !spec.inScripts():
		return errNotInScript
	case h.debugged && spec.changesDatabases():
		return errNotDebugged
	case h.readOnly && spec.Flags&WriteFlag != 0:
		return ErrWriteInRO
	case h.slots.each && spec.CrossesSlots(args):
		return errCallCrossSlot
	case h.slots.all && !h.slots.slot.admits(spec, args):
		return errScriptCrossSlot
	}
	if refusal := h.r.Handler.permit(h.r.Session, spec, args, acl.Script); refusal != "" {
		return "ERR ACL failure in script: " + refusal
	}
	return ""
}

// inScripts reports whether scripts may call a command. Those that wait elsewhere take what there is.
func (s *Spec) inScripts() bool {
	switch {
	case len(s.Subcommands) > 0, s.Waits, s.Flags&NoScript != 0 && s.Block == nil:
		return false
	}
	return s.Since != Kindred || s.OnKeys()
}

// MayCall reports whether the user may run a command.
func (h *scriptHost) MayCall(args [][]byte) (may, known bool) {
	spec := h.r.Handler.public.Find(args)
	u := h.r.Handler.userOf(h.r.Session)
	if spec == nil || u == nil {
		return false, spec != nil
	}
	why, _ := u.Check(h.r.Handler.Accounts.Commands.Command(spec.ID), args)
	return why == acl.Allowed, true
}

// scriptLevels are those of redis.log.
var scriptLevels = [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}

// Log writes a line of redis.log.
func (h *scriptHost) Log(level int, text string) {
	h.r.Handler.Logger.Log(h.r.Ctx, scriptLevels[level], "a script says: "+text)
}
