package command

import (
	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

const errWrongPass = "WRONGPASS invalid username-password pair or user is disabled."

// usersUnknown is the ErrClusterDown of a node that has yet to receive the cluster's users.
type usersUnknown struct{}

func (usersUnknown) Error() string {
	return "this node has not met its cluster yet, and may not know the user"
}

func (usersUnknown) Unwrap() error { return cluster.ErrClusterDown }

// User returns the named user, or nil.
func (h *Handler) User(name string) *acl.User {
	_, u := h.account(name)
	return u
}

// Authenticate switches the connection to user if the password is right. Otherwise it returns the error reply.
func (r *Request) Authenticate(user string, password []byte) (refusal string) {
	account, u := r.Handler.account(user)
	if !u.AcceptsPassword(password) {
		r.NoteRunning()
		r.Handler.LogDenial(r.Session,
			&acl.Entry{Reason: acl.DeniedAuth, Context: acl.TopLevel, Object: string(r.Args[0]), User: user})
		if !r.Handler.Accounts.known.Load() {
			return ErrorText(usersUnknown{})
		}
		return errWrongPass
	}
	r.Session.Authenticated = true
	r.Session.Update(func() { r.Session.User, r.Session.Account = user, account })
	if r.Handler.hasForbiddenSubscription(r.Session) { // it would outlast the permissions of the earlier user
		r.Session.Close = true
	}
	return ""
}

// ResetUser switches a session back to the default user.
func (h *Handler) ResetUser(s *frontend.Session) {
	s.Update(func() { s.User, s.Account = acl.Default, h.Accounts.base })
	s.Authenticated = h.Open()
}

// Explain says why a user may not run a command, and names the key or channel; empty when it may.
func (h *Handler) Explain(u *acl.User, spec *Spec, args [][]byte) string {
	why, at := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	switch why {
	case acl.Allowed:
		return ""
	case acl.DeniedCommand:
		return refusalText(why, u.Name, spec.fullName, true)
	}
	return refusalText(why, u.Name, string(args[at]), true)
}

// SetUser applies rules to a user on all nodes, creating the user if needed. invalid reports a bad name or rule.
func (h *Handler) SetUser(by *frontend.Session, name string, rules []string) (invalid, err error) {
	all := h.Settings().ACLPubSubAll
	err = h.changeUsers(by, func(shared *metadata.Register) error {
		u := h.User(name)
		if u == nil {
			u, invalid = h.Accounts.Commands.NewUser(name, all)
		}
		if invalid == nil {
			u, invalid = h.Accounts.Commands.Apply(u, rules, all)
		}
		if invalid != nil {
			return nil
		}
		return shared.Apply(setUser(u))
	})
	return invalid, err
}

// DeleteUsers removes users at all nodes, and returns how many of them there were.
func (h *Handler) DeleteUsers(by *frontend.Session, names []string) (int, error) {
	var changes []metadata.Change
	err := h.changeUsers(by, func(shared *metadata.Register) error {
		seen := map[string]bool{}
		for _, name := range names {
			if account, _ := h.account(name); account != nil && !seen[name] {
				seen[name] = true
				changes = append(changes, metadata.Change{Name: userPrefix + name, Deleted: true})
			}
		}
		return shared.Apply(changes...)
	})
	return len(changes), err
}

// ReplaceUsers replaces all users of the cluster with those read from a file. The default user stays as it is unless
// the file has it: without shared rules each node would use its own requirepass, which may be revoked or empty.
func (h *Handler) ReplaceUsers(by *frontend.Session, users []*acl.User) error {
	return h.changeUsers(by, func(shared *metadata.Register) (err error) {
		var changes []metadata.Change
		listed := map[string]bool{}
		for _, u := range users {
			changes, listed[userPrefix+u.Name] = append(changes, setUser(u)), true
		}
		if base := userPrefix + acl.Default; listed[base] {
			err = shared.Replace(userPrefix, changes...)
		} else { // Replace would also delete rules of the default user that this node has yet to receive
			for old := range shared.All(userPrefix) {
				if old.Name == base {
					h.Logger.Warn("the aclfile has no line for the default user, which keeps its password and rules")
				} else if !listed[old.Name] {
					changes = append(changes, metadata.Change{Name: old.Name, Deleted: true})
				}
			}
			err = shared.Apply(changes...)
		}
		if err != nil {
			return err
		}
		return MarkFileUsers(shared, users)
	})
}

// UserLines formats users as configuration lines.
func UserLines(users []*acl.User) []string {
	lines := make([]string, len(users))
	for i, u := range users {
		lines[i] = "user " + u.Name + " " + u.Text()
	}
	return lines
}

// UserFile is a node's aclfile. The texts of its errors are replies, without their code.
type UserFile interface {
	// Name returns the configured path, or "" if there is none.
	Name() string
	Read() (text string, err error)
	Write(text string) error
}
