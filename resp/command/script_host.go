package command

import (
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

	errNotInTransaction = "ERR a script in a transaction can't call this command"
)

// scriptHost runs the commands of a script as part of its step.
type scriptHost struct {
	r        *Request
	out      *resp.Writer
	readOnly bool
	dropped  bool // the script has been ended, to begin again
	slots    scriptSlots
	record   *recording // nil: nobody wants to know what is run
}

// Call runs a command.
func (h *scriptHost) Call(args [][]byte, proto uint8) []byte {
	h.out.Buf, h.out.Proto = h.out.Buf[:0], proto
	handler := h.r.Handler
	spec := handler.public.Find(args)
	switch {
	case spec == nil:
		h.out.Error(errUnknownInScript)
	case !spec.arityOK(len(args)):
		h.out.Error(errArityInScript)
	case !spec.inScripts():
		h.out.Error(errNotInScript)
	case h.readOnly && spec.Flags&WriteFlag != 0:
		h.out.Error(ErrWriteInRO)
	case h.slots.each && spec.crosses(args):
		h.out.Error(errCallCrossSlot)
	case h.slots.all && !h.slots.slot.admits(spec, args):
		h.out.Error(errScriptCrossSlot)
	default:
		if fault := handler.permit(h.r.Session, spec, args, acl.Script); fault != "" {
			h.out.Error("ERR ACL failure in script: " + fault)
			break
		}
		handler.ownName(spec, args)
		if h.run(spec, args); h.dropped {
			return nil
		}
		if why := h.r.Step.Access.Refused(); why != nil && len(h.out.Buf) == 0 { // a refused command has no reply, and the script none of its effects
			h.out.Error(errorText(why))
		}
		if !spec.hidden(args) {
			h.r.Step.show("lua", args)
		}
	}
	return h.out.Buf
}

// inScripts reports whether scripts may call a command. Those that wait elsewhere take what there is.
func (s *Spec) inScripts() bool {
	switch {
	case len(s.Subcommands) > 0, s.Waits, s.Flags&NoScript != 0 && s.Block == nil:
		return false
	}
	return s.Since != Kindred || s.onKeys()
}

func (h *scriptHost) run(spec *Spec, args [][]byte) {
	s := h.r.Step
	switch spec.fullName {
	case "publish", "spublish":
		s.publish(h.out, spec, args)
	case "flushall", "flushdb", "swapdb":
		if s.queued {
			h.out.Error(errNotInTransaction)
			return
		}
		s.last = append(s.last, &Request{
			Ctx: h.r.Ctx, Handler: s.h, Session: &resp.Session{DB: s.session.DB}, Args: copyOf(args), Quorum: s.quorum, spec: spec, Databases: s.h.Cluster.Databases(),
		})
		h.out.SimpleString("OK")
	default:
		if spec.asksOthers() {
			h.dropped = !s.ask(h.out, spec, args)
			return
		}
		s.Do(h.out, spec, args)
		if h.record != nil {
			h.record.add(spec, args, s.session.DB, h.out)
		}
	}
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
