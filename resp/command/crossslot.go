package command

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// With cross-slot-keys no, cluster clients are refused what a Redis Cluster refuses. A program that is tested so can go
// back to one.

const (
	errScriptCrossSlot = "ERR Script attempted to access keys that do not hash to the same slot"
	errCallCrossSlot   = "ERR Script attempted to access a non local key in a cluster node"
)

// keepsToSlots reports whether a client's keys must be of one slot.
func (h *Handler) keepsToSlots(s *frontend.Session) bool {
	return s.Persona == frontend.Cluster && h.Settings().OneSlot
}

// sameSlot is the slot that keys must have. The first key decides.
type sameSlot struct {
	slot  object.Slot
	known bool
}

// admits reports whether all keys of a command are of the slot. A command that is refused decides nothing.
func (o *sameSlot) admits(spec *Spec, args [][]byte) bool {
	want := *o
	var room [UsualKeys]int
	for _, i := range spec.appendPlaces(room[:0], args) {
		got := sameSlot{object.SlotOf(args[i]), true}
		if want.known && got != want {
			return false
		}
		want = got
	}
	*o = want
	return true
}

// CrossesSlots reports whether a command names keys of several slots.
func (s *Spec) CrossesSlots(args [][]byte) bool { return !new(sameSlot).admits(s, args) }

// RefusesExecSlots reports whether the session's transaction has keys of more slots than it may.
func (h *Handler) RefusesExecSlots(s *frontend.Session) bool {
	if !h.keepsToSlots(s) || s.Transaction.Faulty {
		return false
	}
	var slot sameSlot
	for _, args := range s.Transaction.Commands {
		if !slot.admits(h.table.Find(args), args) {
			return true
		}
	}
	return false
}

// SlotRule is the rule for the commands of one script. The zero value admits all.
type SlotRule struct {
	each bool // each command keeps to a slot
	all  bool // and all to the same
	slot sameSlot
}

// SlotRule is the rule for the request's script. Scripts without a line #!lua are older than the flag, and need none.
func (r *Request) SlotRule(flags script.Flags) (s SlotRule) {
	if s.each = r.Handler.keepsToSlots(r.Session); s.each {
		s.all = flags&(script.Undeclared|script.AllowCrossSlot) == 0
		s.slot.admits(r.spec, r.Args)
	}
	return s
}

// Refusal is the error of a command that breaks the rule; empty for none.
func (s *SlotRule) Refusal(spec *Spec, args [][]byte) string {
	switch {
	case s.each && spec.CrossesSlots(args):
		return errCallCrossSlot
	case !s.all:
		return ""
	}
	admitted := s.slot.admits(spec, args)
	if !admitted {
		return errScriptCrossSlot
	}
	return ""
}
