package command

import (
	"strings"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/acl"
)

// ACL USERS
func aclUsers(r *Request) {
	var names []string
	for _, u := range r.Handler.Users() {
		names = append(names, u.Name)
	}
	WriteStrings(r, names)
}

// ACL LIST
func aclList(r *Request) { WriteStrings(r, UserLines(r.Handler.Users())) }

// UserLines are users as lines of a configuration.
func UserLines(users []*acl.User) []string {
	lines := make([]string, len(users))
	for i, u := range users {
		lines[i] = "user " + u.Name + " " + u.Text()
	}
	return lines
}

// ACL GETUSER user
func aclGetUser(r *Request) {
	_, u := r.Handler.account(string(r.Args[2]))
	w := r.Reply
	if u == nil {
		w.Null()
		return
	}
	rules := u.Rules()
	w.Map(6)
	w.BulkString("flags")
	w.Set(len(u.Flags()))
	for _, flag := range u.Flags() {
		w.BulkString(flag)
	}
	w.BulkString("passwords")
	WriteStrings(r, u.Passwords())
	writeRules(r, rules[0])
	w.BulkString("selectors")
	w.Array(len(rules) - 1)
	for _, selector := range rules[1:] {
		w.Map(3)
		writeRules(r, selector)
	}
}

func writeRules(r *Request, rules acl.Rules) {
	for _, field := range [][2]string{{"commands", rules.Commands}, {"keys", rules.Keys}, {"channels", rules.Channels}} {
		r.Reply.BulkString(field[0])
		r.Reply.BulkString(field[1])
	}
}

// ACL SETUSER user [rule ...]. When the reply is OK all nodes that are connected go by it.
func aclSetUser(r *Request) {
	h, name, all := r.Handler, string(r.Args[2]), r.Settings().ACLPubSubAll
	var fault error
	err := h.changeUsers(r.Session, func(shared *metadata.Register) error {
		_, u := h.account(name)
		if u == nil {
			if u, fault = h.Accounts.Commands.NewUser(name, all); fault != nil {
				return nil
			}
		}
		if u, fault = h.Accounts.Commands.Apply(u, Texts(r.Args[3:]), all); fault != nil {
			return nil
		}
		return shared.Apply(setUser(u))
	})
	switch {
	case fault != nil:
		r.Fail("ERR " + fault.Error())
	case err != nil:
		r.Fail(UsersFailed(err))
	default:
		r.OK()
	}
}

// ACL DELUSER user [user ...]: how many there were
func aclDelUser(r *Request) {
	var changes []metadata.Change
	names := Texts(r.Args[2:])
	for _, name := range names {
		if name == acl.Default {
			r.Fail("ERR The 'default' user cannot be removed")
			return
		}
	}
	err := r.Handler.changeUsers(r.Session, func(shared *metadata.Register) error {
		seen := map[string]bool{}
		for _, name := range names {
			if account, _ := r.Handler.account(name); account != nil && !seen[name] {
				seen[name] = true
				changes = append(changes, metadata.Change{Name: userPrefix + name, Deleted: true})
			}
		}
		return shared.Apply(changes...)
	})
	if err != nil {
		r.Fail(UsersFailed(err))
		return
	}
	r.Reply.Int(int64(len(changes)))
}

// UserFile is the file of users that a node was given. The texts of its errors are replies, without their code.
type UserFile interface {
	// Name is as it was given; empty: there is none.
	Name() string
	Read() (text string, err error)
	Write(text string) error
}

const errNoUserFile = "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER " +
	"command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration."

// ACL LOAD. The users that are not in the file are removed.
func aclLoad(r *Request) {
	h := r.Handler
	if h.UserFile == nil || h.UserFile.Name() == "" {
		r.Fail(errNoUserFile)
		return
	}
	text, err := h.UserFile.Read()
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	users, err := h.Accounts.Commands.ParseFile(h.UserFile.Name(), text, r.Settings().ACLPubSubAll)
	if err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	err = h.changeUsers(r.Session, func(shared *metadata.Register) error {
		var changes []metadata.Change
		for _, u := range users {
			changes = append(changes, setUser(u))
		}
		if err := shared.Replace(userPrefix, changes...); err != nil {
			return err
		}
		return NoteLines(shared, users)
	})
	if err != nil {
		r.Fail(UsersFailed(err))
		return
	}
	r.OK()
}

// ACL SAVE
func aclSave(r *Request) {
	h := r.Handler
	if h.UserFile == nil || h.UserFile.Name() == "" {
		r.Fail(errNoUserFile)
		return
	}
	users := h.Users()
	err := NoteLines(h.Accounts.Shared, users)
	if err == nil {
		err = h.UserFile.Write(strings.Join(UserLines(users), "\n") + "\n")
	}
	if err != nil {
		h.Logger.Error("the users could not be saved", "error", err)
		r.Fail("ERR There was an error trying to save the ACLs. Please check the server logs for more information")
		return
	}
	r.OK()
}
