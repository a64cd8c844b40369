package command

import (
	"crypto/sha256"
	"strings"

	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Proof stands for what a user can authenticate by. It is equal as long as nobody changes that.
type Proof [sha256.Size]byte

// Standing is how a user authenticates.
type Standing struct {
	// Proof is zero when nobody can be the user.
	Proof Proof
	// Open says that the user needs no password.
	Open bool
}

// Standing tells how a user authenticates now.
func (h *Handler) Standing(user string) Standing {
	_, u := h.account(user)
	if u == nil || !u.On() {
		return Standing{}
	}
	return Standing{sha256.Sum256([]byte(strings.Join(append(u.Flags(), u.Passwords()...), " "))), u.NoPass()}
}

// Assume makes a session that has just been opened that of a user, authenticated elsewhere. It reports false when there
// is no such user.
func (h *Handler) Assume(s *frontend.Session, user string) bool {
	account, u := h.account(user)
	if u == nil {
		return false
	}
	s.Authenticated = true
	s.Update(func() { s.User, s.Account = user, account })
	return true
}

// May reports whether a user may run a command. It notes nothing in ACL LOG.
func (h *Handler) May(user string, args [][]byte) bool {
	_, u := h.account(user)
	spec := h.public.Find(args)
	if u == nil || spec == nil || !spec.ArityOK(len(args)) {
		return false
	}
	if u.Unlimited() {
		return true
	}
	why, _ := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	return why == acl.Allowed
}
