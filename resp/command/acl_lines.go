package command

import (
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/acl"
)

// The users of a configuration, `user` lines or an aclfile, are news to the cluster once. Whatever the cluster has
// taken from a file, or has written to one, it knows again by a mark. So a node that is started with an old file
// neither undoes what was changed meanwhile nor brings back users that were removed; and a line that somebody has
// edited takes effect at the next start.
const linePrefix = "userline/"

// lineName is the mark of a user with just these rules.
func lineName(u *acl.User) string { return linePrefix + acl.HashPassword(u.Name+" "+u.Text()) }

// NoteLines marks users that are in a file.
func NoteLines(shared *metadata.Register, users []*acl.User) error {
	var marks []metadata.Change
	for _, u := range users {
		if _, seen := shared.Get(lineName(u)); !seen {
			marks = append(marks, metadata.Change{Name: lineName(u)})
		}
	}
	if len(marks) == 0 {
		return nil
	}
	return shared.Apply(marks...)
}

// ConfiguredUsers gives the cluster those users of this node's configuration that are news to it, and the password of
// the default user if somebody has changed that user for the whole cluster.
func (h *Handler) ConfiguredUsers(users []*acl.User) error {
	h.Accounts.known.Store(true)
	return h.changeUsers(nil, func(shared *metadata.Register) error {
		var changes []metadata.Change
		if password := h.Settings().RequirePass; password != "" {
			configured := h.Accounts.withPassword(h.Accounts.Commands.NewDefault(), password)
			if _, seen := shared.Get(lineName(configured)); !seen {
				changes = append(changes, metadata.Change{Name: lineName(configured)})
				if h.Accounts.baseShared.Load() {
					changes = append(changes, setUser(h.Accounts.withPassword(h.Accounts.base.User(), password)))
				}
			}
		}
		for _, u := range users {
			if _, seen := shared.Get(lineName(u)); !seen {
				changes = append(changes, setUser(u), metadata.Change{Name: lineName(u)})
			} else if _, is := h.account(u.Name); is == nil || is.Text() != u.Text() {
				h.Logger.Warn("the configuration has other rules for a user than the cluster, which knows them and "+
					"has changed them since", "user", u.Name)
			}
		}
		if len(changes) == 0 {
			return nil
		}
		return shared.Apply(changes...)
	})
}

// SetPassword has the default user have a password at all nodes, or none when it is empty.
func (h *Handler) SetPassword(r *Request, password string) error {
	return h.changeUsers(r.Session, func(shared *metadata.Register) error {
		u := h.Accounts.withPassword(h.Accounts.base.User(), password)
		return shared.Apply(setUser(u), metadata.Change{Name: lineName(u)})
	})
}
