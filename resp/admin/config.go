package admin

import (
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
)

func configSpec() command.Spec {
	const flags = command.Admin | command.NoScript | command.Loading | command.Stale
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return command.Spec{
		Name: "config", Arity: -2, Group: "server", Since: "2.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about this node's configuration.",
		Subcommands: []command.Spec{
			{
				Name: "get", Arity: -3, Flags: flags, Group: "server", Since: "2.0.0", Usage: "<pattern> ...",
				Complexity: "O(N) when N is the number of configuration parameters provided",
				Summary:    "Returns the directives that match any of the patterns.", Local: configGet,
			},
			{
				Name: "resetstat", Arity: 2, Flags: flags, Tips: everywhere, Group: "server", Since: "2.0.0",
				Complexity: "O(1)", Summary: "Resets the statistics.", MayWait: configResetStat,
			},
			{
				Name: "rewrite", Arity: 2, Flags: flags, Tips: everywhere, Group: "server", Since: "2.8.0",
				Complexity: "O(1)", Summary: "Writes the configuration to its file.", MayWait: configRewrite,
			},
			{
				Name: "set", Arity: -4, Flags: flags, Tips: everywhere, Group: "server", Since: "2.0.0",
				Usage:      "(<directive> <value>) ...",
				Complexity: "O(N) when N is the number of configuration parameters provided",
				Summary:    "Changes directives, all of them or none.", MayWait: configSet, Secrets: configSecrets,
			},
			command.HelpSpec("5.0.0", "server", 0),
		},
	}
}

// CONFIG GET pattern [pattern ...] → {name: value ...}
//
// On cluster-port it answers as a node of a Redis Cluster does, whatever is configured for the other port.
func configGet(r *command.Request) {
	pairs := r.Handler.Config.Get(command.Texts(r.Args[2:])...)
	if r.Session.Persona == frontend.Cluster {
		for i := 0; i < len(pairs); i += 2 {
			switch pairs[i] {
			case "cluster-enabled":
				pairs[i+1] = "yes"
			case "databases":
				pairs[i+1] = strconv.Itoa(r.DatabaseCount())
			}
		}
	}
	r.Reply.Map(len(pairs) / 2)
	for _, s := range pairs {
		r.Reply.BulkString(s)
	}
}

// CONFIG SET directive value [directive value ...]
//
// requirepass sets the password of the default user, on all nodes.
func configSet(r *command.Request) {
	pairs := command.Texts(r.Args[2:])
	if err := r.Handler.Config.Set(pairs...); err != nil {
		r.Fail(err.Error())
		return
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		if strings.EqualFold(pairs[i], "requirepass") {
			if err := r.Handler.SetPassword(r, pairs[i+1]); err != nil {
				r.Fail(command.UsersFailed(err))
				return
			}
		}
	}
	r.OK()
}

// configSecrets also redacts the value of an unknown directive, which may be a misspelled requirepass.
func configSecrets(h *command.Handler, args [][]byte) func(int) bool {
	return func(i int) bool { return i > 2 && i%2 == 1 && !h.Config.IsPublic(string(args[i-1])) }
}

func configRewrite(r *command.Request) {
	if err := r.Handler.CheckUsers(); err != nil {
		r.Fail(command.UsersFailed(err))
		return
	}
	users := r.Handler.RewrittenUsers()
	if err := command.MarkFileUsers(r.Handler.Accounts.Shared, users); err != nil {
		r.Fail(command.UsersFailed(err))
		return
	}
	if err := r.Handler.Config.Rewrite(users); err != nil {
		r.Fail(err.Error())
		return
	}
	r.OK()
}

func configResetStat(r *command.Request) {
	r.Handler.Stats.Reset(r.Handler.Now())
	r.Handler.Clients.ResetStats()
	keys := r.Handler.Cluster.Status().Stats
	r.Handler.Stats.ExpiredAtReset.Store(keys.Expired)
	r.Handler.Stats.EvictedAtReset.Store(keys.Evicted)
	r.OK()
}
