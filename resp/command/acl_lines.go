package command

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Each user definition in a configuration, as a `user` line or in an aclfile, is applied to the cluster only once. The
// cluster keeps a marker for every definition that it has read from a file or written to one. So a node that starts
// with an old file neither reverts later changes nor restores removed users, while an edited line takes effect at the
// next start.
const linePrefix = "userline/"

// lineName returns the name of the marker for a user with exactly these rules.
func lineName(u *acl.User) string { return linePrefix + acl.HashPassword(u.Name+" "+u.Text()) }

// secondLineName returns the name of another marker, which is the same under both values of acl-pubsub-default. It is
// empty unless the line's channels come from that directive.
func secondLineName(u *acl.User) string {
	none, all := u.TextUnder(false), u.TextUnder(true)
	if none == all {
		return ""
	}
	return linePrefix + acl.HashPassword(u.Name+" "+none+"\n"+all)
}

// missingMarkers returns the markers of a line that the cluster lacks, and the number that a line like it has.
func missingMarkers(shared *metadata.Register, u *acl.User) (missing []metadata.Change, of int) {
	names := []string{lineName(u)}
	if second := secondLineName(u); second != "" {
		names = append(names, second)
	}
	for _, name := range names {
		if _, seen := shared.Get(name); !seen {
			missing = append(missing, metadata.Change{Name: name})
		}
	}
	return missing, len(names)
}

// MarkFileUsers stores markers for users that are in a file.
func MarkFileUsers(shared *metadata.Register, users []*acl.User) error {
	var markers []metadata.Change
	for _, u := range users {
		missing, _ := missingMarkers(shared, u)
		markers = append(markers, missing...)
	}
	if len(markers) == 0 {
		return nil
	}
	return shared.Apply(markers...)
}

// ConfiguredUsers applies the users in this node's configuration that the cluster has not seen before. It also applies
// a new requirepass if the default user is shared. The lines of ignored are only marked as seen, because they would be
// new under another acl-pubsub-default.
func (h *Handler) ConfiguredUsers(users []*acl.User, ignored ...*acl.User) error {
	h.Accounts.known.Store(true)
	return h.changeUsers(nil, func(shared *metadata.Register) error {
		var changes []metadata.Change
		if password := h.Settings().RequirePass; password != "" {
			marker := h.Accounts.passwordMarker(password)
			if _, seen := shared.Get(marker.Name); !seen {
				changes = append(changes, marker)
				if h.Accounts.baseShared.Load() {
					changes = append(changes, setUser(h.Accounts.withPassword(h.Accounts.base.User(), password)))
				}
			}
		}
		for _, u := range ignored {
			name := secondLineName(u)
			if _, seen := shared.Get(name); !seen && name != "" {
				changes = append(changes, metadata.Change{Name: name})
			}
		}
		for _, u := range users {
			missing, of := missingMarkers(shared, u)
			changes = append(changes, missing...)
			if len(missing) == of || h.followsChannelDefault(u, shared) || h.replacesRequirePass(u) {
				changes = append(changes, setUser(u))
			} else if _, is := h.account(u.Name); is == nil || is.Text() != u.Text() {
				h.Logger.Warn("ignoring the configured rules of a user: the cluster has already applied them and "+
					"has changed them since", "user", u.Name)
			}
		}
		if len(changes) > 0 {
			if err := shared.Apply(changes...); errors.Is(err, cluster.ErrRemoved) {
				return nil // the start must go on, since an in-memory node joins again
			} else if err != nil {
				return err
			}
		}
		h.dropPresumed()
		h.warnOfIgnoredPassword()
		h.warnOfUnlisted(users, shared)
		return nil
	})
}

// followsChannelDefault reports whether a line is read under a new acl-pubsub-default, and its user is still as the
// line defined it under the previous one.
func (h *Handler) followsChannelDefault(u *acl.User, shared *metadata.Register) bool {
	_, seen := shared.Get(lineName(u))
	is, isShared := shared.Get(userPrefix + u.Name)
	if a := &h.Accounts; !isShared && u.Name == acl.Default {
		is = []byte(a.withPassword(a.Commands.NewDefault(), h.Settings().RequirePass).Text())
	}
	return !seen && (string(is) == u.TextUnder(false) || string(is) == u.TextUnder(true))
}

// passwordMarker returns the marker for a value of requirepass.
func (a *accounts) passwordMarker(password string) metadata.Change {
	return metadata.Change{Name: lineName(a.withPassword(a.Commands.NewDefault(), password))}
}

// replacesRequirePass reports whether a line is all that gives the default user a password. Its marker may be that of
// an earlier requirepass, which is not shared.
func (h *Handler) replacesRequirePass(u *acl.User) bool {
	a := &h.Accounts
	return u.Name == acl.Default && !u.NoPass() && !a.baseShared.Load() && h.Settings().RequirePass == "" &&
		a.withPassword(u, "").TextUnder(true) == a.Commands.NewDefault().Text()
}

// warnOfIgnoredPassword logs a requirepass that is not in effect. Applying it would be unsafe: a deliberate return to
// an earlier password looks the same as a start with an outdated file.
func (h *Handler) warnOfIgnoredPassword() {
	password := h.Settings().RequirePass
	if password != "" && !slices.Contains(h.DefaultUser().Passwords(), acl.HashPassword(password)) {
		h.Logger.Warn("ignoring requirepass: the cluster's default user does not have this password; " +
			"CONFIG SET requirepass sets it on all nodes")
	}
}

// warnOfUnlisted names the users that came from a file, and that this node's files omit. Redis would drop them.
func (h *Handler) warnOfUnlisted(listed []*acl.User, shared *metadata.Register) {
	names := map[string]bool{acl.Default: true}
	for _, u := range listed {
		names[u.Name] = true
	}
	var others []string
	for _, u := range h.Users() {
		if _, fromFile := shared.Get(lineName(u)); fromFile && !names[u.Name] {
			others = append(others, u.Name)
		}
	}
	if len(others) > 0 {
		h.Logger.Warn("users that this node's files do not list remain until ACL DELUSER or ACL LOAD", "users", others)
	}
}

// RestoreSettings applies the settings of a backup. A backup has no tombstones: where it has the marker of a user's
// rules but not the user, that was deleted. A new cluster has created it again from the same line, so it is deleted.
func (h *Handler) RestoreSettings(by *frontend.Session, changes []metadata.Change) error {
	restored := map[string]bool{}
	for _, c := range changes {
		restored[c.Name] = true
	}
	return h.changeUsers(by, func(shared *metadata.Register) error {
		for _, u := range h.Users() {
			if u.Name != acl.Default && restored[lineName(u)] && !restored[userPrefix+u.Name] {
				changes = append(changes, metadata.Change{Name: userPrefix + u.Name, Deleted: true})
			}
		}
		return shared.Apply(changes...)
	})
}

// SetPassword sets the default user's password on all nodes. An empty password means nopass.
func (h *Handler) SetPassword(r *Request, password string) error {
	return h.changeUsers(r.Session, func(shared *metadata.Register) error {
		u := h.Accounts.withPassword(h.Accounts.base.User(), password)
		return shared.Apply(setUser(u), metadata.Change{Name: lineName(u)}, h.Accounts.passwordMarker(password))
	})
}
