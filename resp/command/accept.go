package command

import (
	"strings"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Refusal returns the error reply for a command that must be rejected before it runs, or "" if it may run.
func (h *Handler) Refusal(s *frontend.Session, spec *Spec, args [][]byte, choice ring.Quorum) string {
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
		if errText := h.Authorize(s, spec, args, from); errText != "" {
			return "NOPERM " + errText
		}
		if h.KeepsToSlots(s) && spec.CrossesSlots(args) {
			return ErrCrossSlot
		}
		if h.LacksReplicas(s) && h.TableFor(s).Writes(args) {
			return ErrNoReplicas
		}
		if d := h.diversion.Load(); d != nil && d.Refusal != nil {
			if s.Multi {
				choice = s.Transaction.Quorum
			}
			return d.Refusal(s, spec, args, choice)
		}
		return ""
	}
}

// Accept admits a command that has no Refusal: it restores the canonical name, and records a write for Wrote.
func (h *Handler) Accept(s *frontend.Session, spec *Spec, args [][]byte) {
	if h.renames != nil {
		h.Canonicalize(spec, args)
	}
	if !h.wrote.Load() && !spec.ChangesNothing() && s.Account != h.Accounts.inner {
		h.wrote.Store(true)
	}
}

// Reject replies with an error to a command that is not run. spec is nil for an unknown command.
func (h *Handler) Reject(s *frontend.Session, spec *Spec, refusal string) {
	FailMulti(s)
	if !s.Forwarded {
		h.Stats.reject(spec)
	}
	s.Out.Error(refusal)
}

// Prepare initializes c from the Spec and arguments of a keyed command. It keeps c's reply buffer.
func Prepare(c *cluster.Command, spec *Spec, args [][]byte, slot object.Slot) {
	first, last, step := spec.Keys(args)
	reply := c.Reply[:0]
	*c = cluster.Command{} // a literal with fields would be built on the stack and copied
	c.Args, c.FirstKey, c.LastKey, c.KeyStep, c.Slot = args, first, last, step, slot
	c.Mode, c.Reply, c.Element = spec.ModeFor(args), reply, spec.elementAt(args)
	if last > first {
		c.Mode |= cluster.Atomic
	}
}

// ApplySession adds to a prepared command what its coordinator must know of the client.
func (h *Handler) ApplySession(c *cluster.Command, spec *Spec, s *frontend.Session) {
	c.Mode, c.By = c.Mode|spec.NoTouchMode(s.NoTouch), h.Author(s)
	if s.Replay {
		c.Mode |= cluster.Replay
	}
}

// IsPaused reports whether CLIENT PAUSE currently holds back a blocked command.
func (h *Handler) IsPaused(spec *Spec) bool {
	mode := h.Clients.Paused()
	return mode == frontend.PauseAll || (mode == frontend.PauseWrites && spec.Flags&WriteFlag != 0)
}

// InnerSession returns a session for the node itself, with all permissions. MONITOR shows it under name.
func (h *Handler) InnerSession(name string) *frontend.Session {
	return &frontend.Session{
		Authenticated: true, User: name, Account: h.Accounts.inner, RemoteAddr: name, Out: resp.Writer{Proto: 2},
	}
}

// Load sets whether the node is loading its data. Meanwhile clients can run only commands with the Loading flag.
func (h *Handler) Load(on bool) { h.loading.Store(on) }

// Loading reports the state set by Load.
func (h *Handler) Loading() bool { return h.loading.Load() }

// TableFor returns the command table that a session sees.
func (h *Handler) TableFor(s *frontend.Session) *Table {
	switch {
	case s.Account == h.Accounts.inner:
		return h.table
	case s.Forwarded:
		return h.enabled
	}
	return h.public
}

// DatabaseCount returns how many databases the client's port has.
func (r *Request) DatabaseCount() int {
	all := r.Settings().Databases
	if r.OnClusterPort() {
		return min(r.Handler.ClusterRules(r.Session).Databases, all)
	}
	return all
}

// OnlyDatabaseZero reports whether the client's port acts as a Redis Cluster, which refuses all but database 0.
func (r *Request) OnlyDatabaseZero() bool { return r.OnClusterPort() && r.DatabaseCount() == 1 }

// HasDatabase reports whether a client may select a database.
func (r *Request) HasDatabase(n int64) bool {
	return (n >= 0 && n < int64(r.DatabaseCount())) ||
		(n == CheckpointDatabase && r.Session.Account == r.Handler.Accounts.inner)
}

// runsSubscribed reports whether a RESP2 subscriber may run a command. Such a client cannot distinguish messages from
// replies, so it is limited to commands whose replies look like messages, and those that end the subscription.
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

// PeerAddress is the RemoteAddr of a session that runs a request forwarded by another node.
const PeerAddress = "peer"

// ForwardsTransaction reports whether the request's transaction should run on another node, because the disk is nearly
// full or it would wait for this one to catch up. Only the client's node waits for other regions.
func (r *Request) ForwardsTransaction() bool {
	h, s := r.Handler, r.Session
	unfit := h.DiskFull() || h.Cluster.LagsForTxns(s.Quorum)
	return unfit && r.Quorum.Regions <= 1 && s.RemoteAddr != PeerAddress && s.Account != h.Accounts.inner
}

// EndMulti clears the session's MULTI and WATCH state.
func EndMulti(s *frontend.Session) {
	s.Update(func() { s.Multi, s.Transaction, s.Watched = false, frontend.Transaction{}, nil })
}

// FailMulti makes the next EXEC fail, after a command inside MULTI was rejected.
func FailMulti(s *frontend.Session) {
	if s.Multi {
		s.Update(func() { s.Transaction = frontend.Transaction{Aborted: true} })
	}
}
