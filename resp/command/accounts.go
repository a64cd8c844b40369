package command

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree/v2"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/region"
	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/frontend"
)

// Users are cluster-wide: each is a shared metadata entry whose value is acl.User.Text. A node applies changes from
// other nodes exactly like its own.
const userPrefix = "user/"

// accounts holds the users in effect on this node.
type accounts struct {
	Commands *acl.Commands
	Log      acl.Log
	Shared   *metadata.Register
	// Blank means that the node has started without a member's store, so it lacks the users until ConfiguredUsers.
	// Set it before serving the first client.
	Blank bool
	lock  chan struct{} // serializes changes, which are read-modify-write

	// named holds all users except the default one. It is copied on write.
	named atomic.Pointer[btree.Map[string, *acl.Account]]
	// base is the default user's account. Its rules are shared once someone changes them. Until then it has all
	// permissions, and the password from each node's configuration.
	base       *acl.Account
	baseMu     sync.Mutex // serializes setDefault
	baseShared atomic.Bool
	configured atomic.Pointer[configured]
	presumed   atomic.Bool  // base has the rules from PresumeUsers
	known      atomic.Bool  // the users have been synchronized with the cluster
	inner      *acl.Account // the node's own account, with all permissions
}

// configured caches the default user as the configuration defines it.
type configured struct {
	password string
	user     *acl.User
}

func (a *accounts) init(t *Table) {
	a.Commands, a.lock = t.Permissions(), make(chan struct{}, 1)
	a.base, a.inner = acl.NewAccount(a.Commands.NewDefault()), acl.NewAccount(a.Commands.NewDefault())
	a.named.Store(btree.NewMap[string, *acl.Account]())
}

// Share stores users in r. Call it before serving the first client, and call ConfiguredUsers once r has synchronized
// with the cluster.
func (h *Handler) Share(r *metadata.Register) {
	h.Accounts.Shared = r
	h.Accounts.known.Store(false)
	r.Subscribe(userPrefix, h.applyUsers)
	// On a goroutine, because a client that resumes may change the register.
	r.Subscribe(region.SettingsPrefix, func([]metadata.Change) { go h.endMisplacedWaits() })
}

// PresumeUsers puts the configured rules of the default user into effect until ConfiguredUsers, so that a new node is
// not open while it looks for its cluster. Call it before Share.
func (h *Handler) PresumeUsers(configured []*acl.User) {
	for _, u := range configured {
		liftsPassword := u.On() && u.NoPass() && !h.Open() // the line may be outdated
		if u.Name == acl.Default && !liftsPassword {
			h.Accounts.base.Change(u)
			h.Accounts.presumed.Store(true)
		}
	}
	h.notifyUsersChanged()
}

// dropPresumed ends rules from PresumeUsers that the cluster has seen and deleted.
func (h *Handler) dropPresumed() {
	a := &h.Accounts
	a.baseMu.Lock()
	defer a.baseMu.Unlock()
	if a.presumed.Load() {
		a.setDefault(nil)
		h.notifyUsersChanged()
	}
}

func (h *Handler) notifyUsersChanged() {
	if h.UsersChanged != nil {
		h.UsersChanged()
	}
}

// applyUsers applies changes to users, and closes the connections that they invalidate.
func (h *Handler) applyUsers(changes []metadata.Change) {
	a := &h.Accounts
	named := a.named.Load().Clone()
	var gone, changed []string
	before := h.AuthState(acl.Default)
	for _, c := range changes {
		name := strings.TrimPrefix(c.Name, userPrefix)
		account := named.Get(name)
		if name == acl.Default {
			account = a.base
		}
		var u *acl.User
		if !c.Deleted {
			var err error
			u, err = a.Commands.Restore(name, string(c.Value))
			if err != nil {
				h.Logger.Error("cannot parse the rules of a user; disabling it", "user", name, "error", err)
				u, _ = a.Commands.NewUser(name, false) // nil for an invalid name
			}
		}
		switch {
		case account == a.base:
			a.baseMu.Lock()
			a.setDefault(u)
			a.baseMu.Unlock()
			changed = append(changed, name)
		case u == nil && account != nil:
			account.Change(nil)
			named.Delete(name)
			gone = append(gone, name)
		case u != nil && account == nil:
			named.Set(name, acl.NewAccount(u))
		case u != nil:
			account.Change(u)
			changed = append(changed, name)
		}
	}
	a.named.Store(named)
	if now := h.AuthState(acl.Default); !a.known.Load() && !now.Open && now != before {
		gone = append(gone, acl.Default) // its clients were admitted without the cluster's password
	}
	h.notifyUsersChanged()
	for _, name := range gone {
		h.closeRemoved(name)
	}
	for _, name := range changed {
		h.closeForbiddenSubscribers(name)
	}
}

// setDefault gives the default user shared rules, or those of requirepass if u is nil. The order of the steps keeps it
// from being open in between.
func (a *accounts) setDefault(u *acl.User) {
	if u != nil {
		a.base.Change(u)
	}
	a.baseShared.Store(u != nil)
	a.presumed.Store(false)
	if u == nil {
		a.base.Change(a.Commands.NewDefault())
	}
}

// closeRemoved closes the connections of a removed user. The connection that made the change is closed later, after its
// reply.
func (h *Handler) closeRemoved(name string) {
	if h.Clients != nil {
		h.Clients.Kill(frontend.Filter{User: name, Skip: h.changing.Load()}, nil)
	}
}

// closeForbiddenSubscribers closes a user's connections that are subscribed to channels it may not use.
func (h *Handler) closeForbiddenSubscribers(name string) {
	if h.Clients == nil || h.Cluster == nil {
		return
	}
	for _, s := range h.Clients.Clients(frontend.Filter{User: name, Skip: h.changing.Load()}) {
		if h.hasForbiddenSubscription(s) {
			h.Clients.Kill(frontend.Filter{IDs: []uint64{s.ID}}, nil)
		}
	}
}

var monitorArgs = [][]byte{[]byte("monitor")}

// hasForbiddenSubscription reports whether a session is subscribed to something that its user may not use. MONITOR
// counts as a subscription.
func (h *Handler) hasForbiddenSubscription(s *frontend.Session) bool {
	var subscriber *pubsub.Subscriber
	var u *acl.User
	var monitors bool
	s.Update(func() {
		subscriber, _ = s.Subscriber.(*pubsub.Subscriber)
		u, monitors = h.userOf(s), s.Monitor
	})
	if monitors && !h.allowsUser(u, h.table.Find(monitorArgs), monitorArgs) {
		return true
	}
	if subscriber == nil {
		return false
	}
	for _, k := range []pubsub.Kind{pubsub.Channel, pubsub.Pattern, pubsub.Shard} {
		for _, topic := range h.Cluster.Channels().TopicsOf(subscriber, k) {
			if u == nil || !u.MayUse([]byte(topic), k == pubsub.Pattern) {
				return true
			}
		}
	}
	return false
}

// DefaultUser returns the default user, including its password.
func (h *Handler) DefaultUser() *acl.User {
	a := &h.Accounts
	if a.presumed.Load() || a.baseShared.Load() {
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

// withPassword returns u with exactly one password, or with nopass if password is empty.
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

// RewrittenUsers returns the users that CONFIG REWRITE writes: all whose rules are shared.
func (h *Handler) RewrittenUsers() []*acl.User {
	return slices.DeleteFunc(h.Users(),
		func(u *acl.User) bool { return u.Name == acl.Default && !h.Accounts.baseShared.Load() })
}

// Open reports whether a client need not authenticate: the default user has no password.
func (h *Handler) Open() bool {
	u := h.DefaultUser()
	return u.On() && u.NoPass()
}

// account looks up a user. It returns nil if there is none.
func (h *Handler) account(name string) (*acl.Account, *acl.User) {
	if name == acl.Default {
		return h.Accounts.base, h.DefaultUser()
	}
	account := h.Accounts.named.Load().Get(name)
	if account == nil {
		return nil, nil
	}
	return account, account.User()
}

// Users returns all users, sorted by name.
func (h *Handler) Users() []*acl.User {
	out := []*acl.User{h.DefaultUser()}
	for account := range h.Accounts.named.Load().Values() {
		if u := account.User(); u != nil {
			out = append(out, u)
		}
	}
	slices.SortFunc(out, func(a, b *acl.User) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// Authorize returns why the session's user may not run a command, or "" if it may. Denials go to ACL LOG.
func (h *Handler) Authorize(s *frontend.Session, spec *Spec, args [][]byte, from acl.Context) string {
	refusal, denial := h.Check(s, spec, args, from)
	if denial != nil {
		s.SetLastCommand(&spec.fullName)
		h.LogDenial(s, denial)
	}
	return refusal
}

// Check is Authorize, but returns the entry for ACL LOG, if there is one, instead of adding it.
func (h *Handler) Check(s *frontend.Session, spec *Spec, args [][]byte, from acl.Context) (string, *acl.Entry) {
	u := h.userOf(s)
	if u == nil {
		return errUserGone, nil
	}
	if u.Unlimited() {
		return "", nil
	}
	why, at := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	if why == acl.Allowed {
		return "", nil
	}
	object := spec.fullName
	if why != acl.DeniedCommand {
		object = string(args[at])
	}
	return refusalText(why, u.Name, object, false), &acl.Entry{Reason: why, Context: from, Object: object, User: u.Name}
}

// InnerAccount returns the node's own account, which has all permissions.
func (h *Handler) InnerAccount() *acl.Account { return h.Accounts.inner }

// AllowsAll reports whether the session's user may still run all queued commands. It does not write to ACL LOG.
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

// Allows reports whether the session's user may run a command. It does not write to ACL LOG.
func (h *Handler) Allows(s *frontend.Session, spec *Spec, args [][]byte) bool {
	return h.allowsUser(h.userOf(s), spec, args)
}

// allowsUser is Allows for a user, which is nil if it was removed.
func (h *Handler) allowsUser(u *acl.User, spec *Spec, args [][]byte) bool {
	if u == nil || u.Unlimited() {
		return u != nil
	}
	why, _ := u.Check(h.Accounts.Commands.Command(spec.ID), args)
	return why == acl.Allowed
}

// PermitChannel returns why the session's user may not use a channel or channel pattern, or "" if it may.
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

// ReadableKeys returns those of the keys that a session's user may read, without modifying them. Any goroutine may call
// it.
func (h *Handler) ReadableKeys(s *frontend.Session, keys []string) []string {
	var u *acl.User
	s.Update(func() { u = h.userOf(s) })
	hidden := func(key string) bool { return u == nil || !u.MayRead(key) }
	if slices.ContainsFunc(keys, hidden) {
		return slices.DeleteFunc(slices.Clone(keys), hidden)
	}
	return keys
}

// userOf returns the session's user, or nil if it was removed.
func (h *Handler) userOf(s *frontend.Session) *acl.User {
	if s.Account == nil {
		return h.Accounts.base.User()
	}
	return s.Account.User()
}

const errUserGone = "the user of this connection was removed"

// refusalText formats a denial. Only ACL DRYRUN sets named, to include the key or channel.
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

// LogDenial completes an entry with its client and time, and adds it to ACL LOG.
func (h *Handler) LogDenial(s *frontend.Session, e *acl.Entry) {
	e.Client, e.Updated = s.Info(), h.Now()
	h.Accounts.Log.Add(*e, h.Settings().ACLLogMaxLen)
}

// CheckUsers fails while this node lacks the cluster's users. A change would then replace theirs with rules that build
// on none, and a saved file would lose its lines. Users that may merely be outdated can be changed.
func (h *Handler) CheckUsers() error {
	if a := &h.Accounts; a.Blank && !a.known.Load() {
		return cmp.Or[error](a.Shared.Refusal(), usersUnknown{})
	}
	return nil
}

// changeUsers runs change under the lock on users. s is the requesting session, or nil.
func (h *Handler) changeUsers(s *frontend.Session, change func(*metadata.Register) error) error {
	if err := h.CheckUsers(); err != nil {
		return err
	}
	a := &h.Accounts
	a.lock <- struct{}{}
	defer func() { <-a.lock }()
	h.changing.Store(s)
	defer h.changing.Store(nil)
	err := change(a.Shared)
	if s != nil && (h.userOf(s) == nil || h.hasForbiddenSubscription(s)) {
		s.Close = true
	}
	return err
}

// setUser returns the metadata change that stores u for all nodes.
func setUser(u *acl.User) metadata.Change {
	return metadata.Change{Name: userPrefix + u.Name, Value: []byte(u.Text())}
}

// UsersFailed returns the error reply for a failed change of users.
func UsersFailed(err error) string {
	if errors.Is(err, metadata.ErrTooLarge) {
		return "ERR the user has too long a name or too many rules"
	}
	return ErrorText(err)
}
