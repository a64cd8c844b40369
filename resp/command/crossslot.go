package command

import (
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
)

// With cross-slot-keys no, cluster clients get the cross-slot errors of Redis Cluster, so that a program tested this
// way can move back to one.

const (
	errScriptCrossSlot = "ERR Script attempted to access keys that do not hash to the same slot"
	errCallCrossSlot   = "ERR Script attempted to access a non local key in a cluster node"
)

// ClusterRules returns the rules of cluster-port that apply to a client, on whichever node its commands run.
func (h *Handler) ClusterRules(s *frontend.Session) frontend.ClusterRules {
	if s.Persona != frontend.Cluster {
		return s.ForwardedRules
	}
	c := h.Settings()
	return frontend.ClusterRules{Databases: max(1, min(c.ClusterDatabases, c.Databases)), OneSlot: c.OneSlot}
}

// KeepsToSlots reports whether a client's keys must be of one slot.
func (h *Handler) KeepsToSlots(s *frontend.Session) bool { return h.ClusterRules(s).OneSlot }

// sameSlot is the slot that keys must have. The first key decides.
type sameSlot struct {
	slot  object.Slot
	known bool
}

// admits reports whether all keys of a command are in the slot. A rejected command does not set the slot.
func (o *sameSlot) admits(spec *Spec, args [][]byte) bool {
	want := *o
	var buf [UsualKeys]int
	for _, i := range spec.appendPositions(buf[:0], args) {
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

// RefusesExecSlots reports whether EXEC must fail with CROSSSLOT.
func (h *Handler) RefusesExecSlots(s *frontend.Session) bool {
	return h.KeepsToSlots(s) && !s.Transaction.Aborted && h.CrossSlots(s.Transaction.Commands)
}

// CrossSlots reports whether valid commands together name keys of several slots.
func (h *Handler) CrossSlots(commands [][][]byte) bool {
	var slot sameSlot
	for _, args := range commands {
		if !slot.admits(h.table.Find(args), args) {
			return true
		}
	}
	return false
}

// SlotRule is the rule for the commands of one script. The zero value admits all.
type SlotRule struct {
	each bool // each command must stay within one slot
	all  bool // all commands must use the same slot
	slot sameSlot
}

// SlotRule returns the rule for the request's script. Scripts without #!lua predate allow-cross-slot-keys, and do not
// need that flag.
func (r *Request) SlotRule(flags script.Flags) (s SlotRule) {
	s.each = r.Handler.KeepsToSlots(r.Session)
	if s.each {
		s.all = flags&(script.Undeclared|script.AllowCrossSlot) == 0
		s.slot.admits(r.spec, r.Args)
	}
	return s
}

// Refusal returns the error for a command that breaks the rule, or "".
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
