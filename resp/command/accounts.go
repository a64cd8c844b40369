package command

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/subscription"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Users belong to the cluster: each is a setting that all nodes share, whose value is acl.User.Text. A node acts on
// what it hears of them as it does on what is changed through itself.
const userPrefix = "user/"

// accounts are the users as this node has them in force.
type accounts struct {
	Commands *acl.Commands
	Log      acl.Log
	Shared   *metadata.Register
	turn     chan struct{} // holds one while this node changes users, for a change builds on what is there

	// named are all users but the default one, replaced as a whole.
	named atomic.Pointer[map[string]*acl.Account]
	// base is the default user's, for which the cluster has rules once somebody has changed them. Until then it may do
	// everything, with the password of each node's configuration.
	base       *acl.Account
	baseShared atomic.Bool
	configured atomic.Pointer[configured]
	known      atomic.Bool  // the users are those of the cluster as it is
	inner      *acl.Account // the node's own, which may do everything
}

// configured is the default user by the configuration.
type configured struct {
	password string
	user     *acl.User
}

func (a *accounts) init(t *Table) {
	a.Commands, a.turn = t.Permissions(), make(chan struct{}, 1)
	a.base, a.inner = acl.NewAccount(a.Commands.NewDefault()), acl.NewAccount(a.Commands.NewDefault())
	a.named.Store(&map[string]*acl.Account{})
}

// Share has users be those of a register from now on. It is called before the first client is served, and
// ConfiguredUsers when the register has what the cluster knows.
func (h *Handler) Share(r *metadata.Register) {
	h.Accounts.Shared = r
	h.Accounts.known.Store(false)
	r.Subscribe(userPrefix, h.takeUsers)
}

// takeUsers puts changes of users in force, and closes the connections of those that were removed.
func (h *Handler) takeUsers(changes []metadata.Change) {
	a := &h.Accounts
	named := maps.Clone(*a.named.Load())
	var gone, changed []string
	for _, c := range changes {
		name := strings.TrimPrefix(c.Name, userPrefix)
		account := named[name]
		if name == acl.Default {
			account = a.base
		}
		var u *acl.User
		if !c.Deleted {
			var err error
			if u, err = a.Commands.Restore(name, string(c.Value)); err != nil {
				h.Logger.Error("the rules of a user were not understood, and nobody can be that user",
					"user", name, "error", err)
			}
		}
		switch {
		case account == a.base:
			a.baseShared.Store(u != nil)
			if u == nil {
				u = a.Commands.NewDefault()
			}
			account.Change(u)
			changed = append(changed, name)
		case u == nil && account != nil:
			account.Change(nil)
			delete(named, name)
			gone = append(gone, name)
		case u != nil && account == nil:
			named[name] = acl.NewAccount(u)
		case u != nil:
			account.Change(u)
			changed = append(changed, name)
		}
	}
	a.named.Store(&named)
	if h.UsersChanged != nil {
		h.UsersChanged()
	}
	for _, name := range gone {
		h.closeRemoved(name)
	}
	for _, name := range changed {
		h.closeOverreaching(name)
	}
}

// closeRemoved closes the connections of a user that was removed, but for a connection that runs a command on users: it
// is owed a reply, and closed then.
func (h *Handler) closeRemoved(name string) {
	if h.Clients != nil {
		h.Clients.Kill(frontend.Filter{User: name, Skip: h.changing.Load()}, nil)
	}
}

// closeOverreaching closes the connections of a user that are subscribed to what the user may not use any longer.
func (h *Handler) closeOverreaching(name string) {
	if h.Clients == nil || h.Cluster == nil {
		return
	}
	for _, s := range h.Clients.Clients(frontend.Filter{User: name, Skip: h.changing.Load()}) {
		if h.overreaches(s) {
			h.Clients.Kill(frontend.Filter{IDs: []uint64{s.ID}}, nil)
		}
	}
}

// overreaches reports whether a session is subscribed to something that its user may not use.
func (h *Handler) overreaches(s *frontend.Session) bool {
	var subscriber *subscription.Subscriber
	var account *acl.Account
	s.Update(func() {
		subscriber, _ = s.Subscriber.(*subscription.Subscriber)
		account = s.Account
	})
	if subscriber == nil || account == nil {
		return false
	}
	u := account.User()
	for _, k := range []subscription.Kind{subscription.Channel, subscription.Pattern, subscription.Shard} {
		for _, topic := range h.Cluster.Channels().TopicsOf(subscriber, k) {
			if u == nil || !u.MayUse([]byte(topic), k == subscription.Pattern) {
				return true
			}
		}
	}
	return false
}

// DefaultUser is the default user with its password.
func (h *Handler) DefaultUser() *acl.User {
	a := &h.Accounts
	if a.baseShared.Load() {
		return a.base.User()
	}
	password := h.Settings().RequirePass
	c := a.configured.Load()
	if c == nil || c.password != password {
		c = &configured{password, a.withPassword(a.Commands.NewDefault(), password)}
		a.configured.Store(c)
	}
	return c.user
}

// withPassword is a user with just one password, or with none when it is empty.
func (a *accounts) withPassword(u *acl.User, password string) *acl.User {
	rules := []string{"resetpass", ">" + password}
	if password == "" {
		rules = []string{"nopass"}
	}
	next, err := a.Commands.Apply(u, rules, false)
	if err != nil {
		panic("command: a password is no valid rule: " + err.Error())
	}
	return next
}

// RewrittenUsers are those that CONFIG REWRITE writes: all that the cluster has rules for.
func (h *Handler) RewrittenUsers() []*acl.User {
	return slices.DeleteFunc(h.Users(),
		func(u *acl.User) bool { return u.Name == acl.Default && !h.Accounts.baseShared.Load() })
}

// Open reports whether a client need not authenticate: the default user has no password.
func (h *Handler) Open() bool {
	u := h.DefaultUser()
	return u.On() && u.NoPass()
}

// account finds a user; nil for none.
func (h *Handler) account(name string) (*acl.Account, *acl.User) {
	if name == acl.Default {
		return h.Accounts.base, h.DefaultUser()
	}
	account := (*h.Accounts.named.Load())[name]
	if account == nil {
		return nil, nil
	}
	return account, account.User()
}

// Users are all users, by name.
func (h *Handler) Users() []*acl.User {
	out := []*acl.User{h.DefaultUser()}
	for _, account := range *h.Accounts.named.Load() {
		if u := account.User(); u != nil {
			out = append(out, u)
		}
	}
	slices.SortFunc(out, func(a, b *acl.User) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Permit is why the session's user may not run a command; empty when it may. It notes what it refuses. A caller that
// runs a command for a client that has not come by itself, as a script does, asks it.
func (h *Handler) Permit(s *frontend.Session, args [][]byte, from acl.Context) string {
	spec := h.table.Find(args)
	if spec == nil {
		return ""
	}
	return h.Authorize(s, spec, args, from)
}

func (h *Handler) Authorize(s *frontend.Session, spec *Spec, args [][]byte, from acl.Context) string {
	u := h.userOf(s)
	if u == nil {
		return errUserGone
	}
	if u.Unlimited() {
		return ""
	}
	why, at := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	if why == acl.Allowed {
		return ""
	}
	object := spec.fullName
	if why != acl.DeniedCommand {
		object = string(args[at])
	}
	h.noteRefusal(s, why, from, object, u.Name)
	return refusalText(why, u.Name, object, false)
}

// AllowsAll reports whether the session's user may still run commands that were queued. It notes nothing.
func (h *Handler) AllowsAll(s *frontend.Session, commands [][][]byte) bool {
	u := h.userOf(s)
	if u == nil || u.Unlimited() {
		return u != nil
	}
	return !slices.ContainsFunc(commands, func(args [][]byte) bool {
		why, _ := u.Check(h.Accounts.Commands.Command(h.table.Find(args).ID), args)
		return why != acl.Allowed
	})
}

// Allows reports whether the session's user may run a command. It notes nothing.
func (h *Handler) Allows(s *frontend.Session, spec *Spec, args [][]byte) bool {
	u := h.userOf(s)
	if u == nil {
		return false
	}
	why, _ := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	return why == acl.Allowed
}

// PermitChannel is why the session's user may not publish to a channel or subscribe to it, or to a pattern of channels;
// empty when it may.
func (h *Handler) PermitChannel(s *frontend.Session, channel []byte, pattern bool) string {
	u := h.userOf(s)
	switch {
	case u == nil:
		return errUserGone
	case u.MayUse(channel, pattern):
		return ""
	}
	return refusalText(acl.DeniedChannel, u.Name, string(channel), false)
}

// PermitAllKeys reports whether the session's user may run a command that reads keys which are not among its arguments,
// as SORT with BY does.
func (h *Handler) PermitAllKeys(s *frontend.Session, args [][]byte) bool {
	u, spec := h.userOf(s), h.table.Find(args)
	return u != nil && spec != nil && u.MayReadAll(h.Accounts.Commands.Command(spec.ID), args)
}

// userOf has the rules that a session obeys; nil when its user was removed.
func (h *Handler) userOf(s *frontend.Session) *acl.User {
	if s.Account == nil {
		return h.Accounts.base.User()
	}
	return s.Account.User()
}

const errUserGone = "the user of this connection was removed"

// refusalText words a refusal. Only DRYRUN names keys and channels.
func refusalText(why acl.Denied, user, object string, named bool) string {
	switch {
	case why == acl.DeniedCommand:
		return "User " + user + " has no permissions to run the '" + object + "' command"
	case named:
		return "User " + user + " has no permissions to access the '" + object + "' " + why.String()
	default:
		return "No permissions to access a " + why.String()
	}
}

// noteRefusal notes something in ACL LOG.
func (h *Handler) noteRefusal(s *frontend.Session, why acl.Denied, from acl.Context, object, user string) {
	h.Accounts.Log.Add(acl.Entry{
		Reason: why, Context: from, Object: object, User: user, Client: s.Info(), Updated: h.Now(),
	}, h.Settings().ACLLogMaxLen)
}

// changeUsers runs a change of users by a session, one at a time.
func (h *Handler) changeUsers(s *frontend.Session, change func(*metadata.Register) error) error {
	a := &h.Accounts
	a.turn <- struct{}{}
	defer func() { <-a.turn }()
	h.changing.Store(s)
	defer h.changing.Store(nil)
	err := change(a.Shared)
	if s != nil && (h.userOf(s) == nil || h.overreaches(s)) {
		s.Close = true
	}
	return err
}

// setUser has a user be as it is given at all nodes.
func setUser(u *acl.User) metadata.Change {
	return metadata.Change{Name: userPrefix + u.Name, Value: []byte(u.Text())}
}

// UsersFailed is the reply when users could not be changed.
func UsersFailed(err error) string {
	if errors.Is(err, metadata.ErrTooLarge) {
		return "ERR the user has too many rules"
	}
	return "ERR " + err.Error()
}
