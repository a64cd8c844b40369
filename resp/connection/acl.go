package connection

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"

	"github.com/kindredkv/kindred/resp/command"
)

// ACLSpec returns the spec of ACL. The subcommands that modify users are in acl_users.go.
func ACLSpec() command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	sub := func(s command.Spec) command.Spec {
		s.Flags, s.Group = s.Flags|flags, "server"
		if s.Since == "" {
			s.Since = "6.0.0"
		}
		return s
	}
	return command.Spec{
		Name: "acl", Arity: -2, Group: "server", Since: "6.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about users and what they may do.",
		Subcommands: []command.Spec{
			sub(command.Spec{Name: "cat", Arity: -2, Usage: "[<category>]",
				Complexity: "O(1) since the categories and commands are a fixed set.",
				Summary:    "Returns the categories, or the commands of one.", Local: aclCat}),
			sub(command.Spec{Name: "deluser", Arity: -3, Flags: command.Admin, Tips: everywhere,
				Usage: "<username> ...", Complexity: "O(N) with the number of connections",
				Summary: "Removes users from the cluster, and closes their connections.", MayWait: aclDelUser}),
			sub(command.Spec{Name: "dryrun", Arity: -4, Flags: command.Admin, Since: "7.0.0",
				Usage: "<username> <command> [<arg> ...]", Complexity: "O(1).",
				Summary: "Checks whether a user may run a command, without running it.", Local: aclDryRun}),
			sub(command.Spec{Name: "genpass", Arity: -2, Usage: "[<bits>]", Complexity: "O(1)",
				Summary: "Returns a random password, of 256 bits by default.", Local: aclGenPass}),
			sub(command.Spec{Name: "getuser", Arity: 3, Flags: command.Admin, Usage: "<username>",
				Complexity: "O(N). Where N is the number of rules of the user.",
				Summary:    "Returns the rules of a user.", Local: aclGetUser}),
			sub(command.Spec{Name: "list", Arity: 2, Flags: command.Admin,
				Complexity: "O(N). Where N is the number of configured users.",
				Summary:    "Returns the users with their rules, as lines of a configuration.", Local: aclList}),
			sub(command.Spec{Name: "load", Arity: 2, Flags: command.Admin,
				Complexity: "O(N). Where N is the number of configured users.",
				Summary:    "Replaces the cluster's users with those in this node's aclfile.", MayWait: aclLoad}),
			sub(command.Spec{Name: "log", Arity: -2, Flags: command.Admin, Usage: "[<count>|RESET]",
				Complexity: "O(N) with N being the number of entries shown.",
				Summary:    "Returns or clears this node's log of recent permission denials.",
				Local:      aclLog}),
			sub(command.Spec{Name: "save", Arity: 2, Flags: command.Admin, Tips: everywhere,
				Complexity: "O(N). Where N is the number of configured users.",
				Summary:    "Writes the users of the cluster to this node's aclfile.", MayWait: aclSave}),
			sub(command.Spec{Name: "setuser", Arity: -3, Flags: command.Admin, Tips: everywhere,
				Usage: "<username> [<rule> ...]", Secrets: command.SecretsFrom(2),
				Complexity: "O(N). Where N is the number of rules provided.",
				Summary:    "Creates a user, or changes its rules, on all nodes.", MayWait: aclSetUser}),
			sub(command.Spec{Name: "users", Arity: 2, Flags: command.Admin,
				Complexity: "O(N). Where N is the number of configured users.",
				Summary:    "Returns the names of the users.", Local: aclUsers}),
			sub(command.Spec{
				Name: "whoami", Arity: 2, Complexity: "O(1)", Summary: "Returns the name of the connection's user.",
				Local: aclWhoAmI,
			}),
			command.HelpSpec("6.0.0", "server", 0),
		},
	}
}

// ACL CAT [category]
func aclCat(r *command.Request) {
	switch len(r.Args) {
	case 2:
		command.WriteStrings(r, command.CategoryNames[:])
	case 3:
		set := categoryOf(string(r.Args[2]))
		if set == 0 {
			r.Fail(fmt.Sprintf("ERR Unknown category '%s'", command.Quoted(r.Args[2])))
			return
		}
		var names []string
		for _, s := range r.Handler.Table().All {
			if s.Category&set != 0 {
				names = append(names, s.FullName())
			}
		}
		command.WriteStrings(r, names)
	default:
		r.FailSubcommand()
	}
}

func aclWhoAmI(r *command.Request) { r.Reply.BulkString(r.Session.User) }

// maxPassBits is the maximum password size for ACL GENPASS.
const maxPassBits = 4096

// ACL GENPASS [bits]
func aclGenPass(r *command.Request) {
	bits := int64(256)
	switch len(r.Args) {
	case 2:
	case 3:
		var ok bool
		bits, ok = r.Int(2)
		if !ok {
			return
		}
	default:
		r.FailSubcommand()
		return
	}
	if bits <= 0 || bits > maxPassBits {
		r.Fail(fmt.Sprintf("ERR ACL GENPASS argument must be the number of bits for the output password, a positive "+
			"number up to %d", maxPassBits))
		return
	}
	random := make([]byte, maxPassBits/8)
	_, _ = rand.Read(random) // it never fails
	r.Reply.BulkString(hex.EncodeToString(random)[:(bits+3)/4])
}

// ACL LOG [count | RESET]
func aclLog(r *command.Request) {
	count := int64(10)
	switch {
	case len(r.Args) > 3:
		r.FailSubcommand()
		return
	case len(r.Args) == 3 && r.Is(2, "reset"):
		r.Handler.Accounts.Log.Reset()
		r.OK()
		return
	case len(r.Args) == 3:
		var ok bool
		count, ok = r.Int(2)
		if !ok {
			return
		}
	}
	entries := r.Handler.Accounts.Log.Last(int(min(max(count, 0), math.MaxInt32)))
	now, w := r.Handler.Now(), r.Reply
	w.Array(len(entries))
	for _, e := range entries {
		w.Map(10)
		w.BulkString("count")
		w.Int(e.Count)
		for _, field := range [][2]string{
			{"reason", e.Reason.String()}, {"context", string(e.Context)}, {"object", e.Object}, {"username", e.User},
		} {
			w.BulkString(field[0])
			w.BulkString(field[1])
		}
		w.BulkString("age-seconds")
		w.Double(float64(now.Sub(e.Updated).Milliseconds()) / 1000)
		w.BulkString("client-info")
		w.BulkString(e.Client)
		w.BulkString("entry-id")
		w.Int(e.ID)
		w.BulkString("timestamp-created")
		w.Int(e.Created.UnixMilli())
		w.BulkString("timestamp-last-updated")
		w.Int(e.Updated.UnixMilli())
	}
}

// ACL DRYRUN user command [arg ...]
func aclDryRun(r *command.Request) {
	u := r.Handler.User(string(r.Args[2]))
	if u == nil {
		r.Fail("ERR User '" + command.Quoted(r.Args[2]) + "' not found")
		return
	}
	args := r.Args[3:]
	spec := r.Handler.Table().Find(args)
	switch {
	case spec == nil:
		r.Fail("ERR Command '" + command.Quoted(args[0]) + "' not found")
		return
	case !spec.Fits(len(args)):
		r.Fail(command.WrongArity(spec))
		return
	}
	if refusal := r.Handler.Explain(u, spec, args); refusal != "" {
		r.Reply.BulkString(refusal)
		return
	}
	r.OK()
}
