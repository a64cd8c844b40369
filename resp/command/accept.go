package command

import (
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Refusal is the error that a command gets before anything is done; empty for none.
func (h *Handler) Refusal(s *frontend.Session, spec *Spec, args [][]byte) string {
	switch {
	case spec == nil:
		return h.public.Unknown(args)
	case !spec.ArityOK(len(args)) && !(s.Multi && spec.Fits(len(args))):
		return WrongArity(spec)
	case !s.Authenticated && spec.Flags&NoAuth == 0 && !h.Open():
		return errNoAuth
	case h.loading.Load() && spec.Flags&Loading == 0 && s.Account != h.Accounts.inner:
		return errLoading
	case s.Subscriptions() > 0 && s.Out.Proto == 2 && !spec.runsSubscribed():
		return errSubscribed(spec)
	case s.Monitor && spec.barredFromMonitor():
		return errMonitors
	default:
		from := acl.TopLevel
		if s.Multi {
			from = acl.Multi
		}
		if fault := h.Authorize(s, spec, args, from); fault != "" {
			return "NOPERM " + fault
		}
		if h.keepsToSlots(s) && spec.CrossesSlots(args) {
			return ErrCrossSlot
		}
		return ""
	}
}

// Accept takes a command for which there is no Refusal: it undoes a rename, and notes a write for Wrote.
func (h *Handler) Accept(s *frontend.Session, spec *Spec, args [][]byte) {
	if h.public != h.table {
		h.OwnName(spec, args)
	}
	if !h.wrote.Load() && !spec.ChangesNothing() && s.Account != h.Accounts.inner {
		h.wrote.Store(true)
	}
}

// Reject replies with an error to a command that is not run. spec is nil for an unknown command.
func (h *Handler) Reject(s *frontend.Session, spec *Spec, refusal string) {
	FailMulti(s)
	h.Stats.reject(spec)
	s.Out.Error(refusal)
}

// Prepare fills in what the table knows of a keyed command.
func Prepare(c *cluster.Command, spec *Spec, args [][]byte, slot object.Slot) {
	first, last, step := spec.Keys(args)
	*c = cluster.Command{
		Args: args, FirstKey: first, LastKey: last, Step: step, Slot: slot, Mode: spec.ModeFor(args),
		Reply: c.Reply[:0], Element: spec.Element,
	}
	if c.Element < 0 {
		c.Element += len(args)
	}
	if last > first {
		c.Mode |= cluster.AtOnce
	}
}

// IsPaused reports whether a CLIENT PAUSE holds a waiting command back.
func (h *Handler) IsPaused(spec *Spec) bool {
	mode := h.Clients.Paused()
	return mode == frontend.PauseAll || mode == frontend.PauseWrites && spec.Flags&WriteFlag != 0
}

// InnerSession returns a session for the node itself, which may do everything. MONITOR shows it by a name.
func (h *Handler) InnerSession(name string) *frontend.Session {
	return &frontend.Session{
		Authenticated: true, User: name, Account: h.Accounts.inner, RemoteAddr: name, Out: resp.Writer{Proto: 2},
	}
}

// Load says whether keys are on their way into an empty node. Clients get no commands on keys meanwhile.
func (h *Handler) Load(on bool) { h.loading.Store(on) }

// Loading reports what Load has said.
func (h *Handler) Loading() bool { return h.loading.Load() }

// TableFor is the table as a client sees it.
func (h *Handler) TableFor(s *frontend.Session) *Table {
	if s.Account == h.Accounts.inner {
		return h.table
	}
	return h.public
}

// HasDatabase reports whether a client may select a database.
func (r *Request) HasDatabase(n int64) bool {
	return n >= 0 && n < int64(r.Settings().Databases) ||
		n == MarksDatabase && r.Session.Account == r.Handler.Accounts.inner
}

// runsSubscribed reports whether a command is run for a subscriber that speaks RESP2. Such a client cannot tell
// messages from replies, so it gets only replies that have the form of messages, and those that end this.
func (s *Spec) runsSubscribed() bool {
	switch s.Name {
	case "ping", "quit", "reset":
		return s.Parent == nil
	default:
		return s.Pushes
	}
}

func errSubscribed(spec *Spec) string {
	return "ERR Can't execute '" + strings.ToLower(spec.fullName) +
		"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

// PeerAddress is the address of a client that is another node, on an errand of a user of its own.
const PeerAddress = "peer"

// ForwardsTransactions reports whether other nodes are to run the steps of a client.
func (h *Handler) ForwardsTransactions(s *frontend.Session) bool {
	return h.Short() && s.RemoteAddr != PeerAddress && s.Account != h.Accounts.inner
}

// EndMulti ends what MULTI and WATCH have begun.
func EndMulti(s *frontend.Session) {
	s.Update(func() { s.Multi, s.Transaction, s.Watched = false, frontend.Transaction{}, nil })
}

// FailMulti has EXEC do nothing: a command since MULTI was refused.
func FailMulti(s *frontend.Session) {
	if s.Multi {
		s.Update(func() { s.Transaction = frontend.Transaction{Faulty: true} })
	}
}
