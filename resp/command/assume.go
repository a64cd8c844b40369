package command

import (
	"crypto/sha256"
	"strings"

	"github.com/kindredkv/kindred/resp/frontend"
)

// Proof is a hash of a user's credentials. It changes when they do.
type Proof [sha256.Size]byte

// AuthState describes how a user authenticates.
type AuthState struct {
	// Proof is zero if the user is unknown or disabled.
	Proof Proof
	// Open says that the user needs no password.
	Open bool
}

// AuthState returns how a user currently authenticates.
func (h *Handler) AuthState(user string) AuthState {
	_, u := h.account(user)
	if u == nil || !u.On() {
		return AuthState{}
	}
	return AuthState{sha256.Sum256([]byte(strings.Join(append(u.Flags(), u.Passwords()...), " "))), u.NoPass()}
}

// Assume assigns a new session to a user who was authenticated elsewhere. It reports false if there is no such user.
func (h *Handler) Assume(s *frontend.Session, user string) bool {
	account, u := h.account(user)
	if u == nil {
		return false
	}
	s.Authenticated = true
	s.Update(func() { s.User, s.Account = user, account })
	return true
}

// May reports whether a user may run a command. It does not write to ACL LOG.
func (h *Handler) May(user string, args [][]byte) bool {
	_, u := h.account(user)
	spec := h.public.Find(args)
	return spec != nil && spec.ArityOK(len(args)) && h.allowsUser(u, spec, args)
}
