package acl

import "sync/atomic"

// Account is a connection's reference to a user. Changes to the user's rules apply to all its connections at once.
type Account struct{ user atomic.Pointer[User] }

// NewAccount returns an account for u.
func NewAccount(u *User) *Account {
	a := &Account{}
	a.user.Store(u)
	return a
}

// User returns the current rules, or nil if the user was deleted.
func (a *Account) User() *User { return a.user.Load() }

// Change replaces the rules. A nil u deletes the user permanently.
func (a *Account) Change(u *User) { a.user.Store(u) }
