package eval

import (
	"bytes"
	"strings"

	"github.com/kindredkv/kindred/internal/wire"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

const (
	ErrNoScript    = "NOSCRIPT No matching script. Please use EVAL."
	ErrKeysBeyond  = "ERR Number of keys can't be greater than number of args"
	ErrNegative    = "ERR Number of keys can't be negative"
	ErrScriptFlush = "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
)

func Specs() []command.Spec {
	const scripting = command.NoScript | command.SkipMonitor | command.NoMandatoryKeys |
		command.Stale | command.MovableKeys
	run := func(name, since, summary string, how func(*command.Request)) command.Spec {
		s := command.Spec{
			Name: name, Arity: -3, Flags: scripting, Category: command.CatScripting, Group: "scripting",
			Since: since, NumKeys: 2,
			KeyFlags:   []command.KeyFlags{command.KeyRW | command.KeyAccess | command.KeyUpdate},
			Complexity: "Depends on the script that is executed.", Summary: summary, MayWait: how,
			IsScript: true,
		}
		if strings.HasPrefix(name, "fcall") {
			s.Complexity = "Depends on the function that is executed."
		}
		if strings.HasSuffix(name, "_ro") {
			s.Flags, s.KeyFlags = scripting|command.ReadOnly, []command.KeyFlags{command.KeyRO | command.KeyAccess}
		}
		return s
	}
	return []command.Spec{
		run("eval", "2.6.0", "Executes a server-side Lua script.",
			evalText).WithUsage("<script> <numkeys> [<key> ...] [<arg> ...]"),
		run("eval_ro", "7.0.0", "Executes a read-only server-side Lua script.",
			evalText).WithUsage("<script> <numkeys> [<key> ...] [<arg> ...]"),
		run("evalsha", "2.6.0", "Executes a server-side Lua script by SHA1 digest.",
			evalSHA).WithUsage("<sha1> <numkeys> [<key> ...] [<arg> ...]"),
		run("evalsha_ro", "7.0.0", "Executes a read-only server-side Lua script by SHA1 digest.",
			evalSHA).WithUsage("<sha1> <numkeys> [<key> ...] [<arg> ...]"),
		run("fcall", "7.0.0", "Invokes a function.", callFunction).
			WithUsage("<function> <numkeys> [<key> ...] [<arg> ...]"),
		run("fcall_ro", "7.0.0", "Invokes a read-only function.",
			callFunction).WithUsage("<function> <numkeys> [<key> ...] [<arg> ...]"),
		scriptSpec(), functionSpec(), peerScriptSpec(),
	}
}

func scriptSpec() command.Spec {
	sub := func(s command.Spec) command.Spec {
		s.Flags |= command.NoScript
		s.Category, s.Group = command.CatScripting, "scripting"
		return s
	}
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return command.Spec{
		Name: "script", Arity: -2, Group: "scripting", Since: "2.6.0", Complexity: "Depends on subcommand.",
		Summary: "A container for Lua scripts management commands.",
		Subcommands: []command.Spec{
			sub(command.Spec{
				Name: "debug", Arity: 3, Usage: "YES|SYNC|NO", Since: "3.2.0", Complexity: "O(1)", Local: scriptDebug,
				Summary: "Runs the next EVAL under a debugger. Its changes are kept with SYNC only.",
			}),
			sub(command.Spec{
				Name: "exists", Arity: -3, Usage: "<sha1> ...", Since: "2.6.0", MayWait: scriptExists,
				Tips: []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				Complexity: "O(N) with N being the number of scripts to check (so checking a single script is an " +
					"O(1) operation).",
				Summary: "Determines whether server-side Lua scripts exist in the script cache.",
			}),
			sub(command.Spec{
				Name: "flush", Arity: -2, Usage: "[ASYNC|SYNC]", Since: "2.6.0", Tips: everywhere, MayWait: scriptFlush,
				Complexity: "O(N) with N being the number of scripts in cache",
				Summary:    "Removes all server-side Lua scripts, at all nodes.",
			}),
			sub(command.Spec{
				Name: "kill", Arity: 2, Flags: command.AllowBusy, Since: "2.6.0",
				Complexity: "O(1)", MayWait: scriptKill,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
				Summary: "Ends the script that has run for longest at this node, or one at another node when none " +
					"runs here. It leaves nothing changed.",
			}),
			sub(command.Spec{
				Name: "load", Arity: 3, Usage: "<script>", Flags: command.Stale, Since: "2.6.0",
				Tips: everywhere, MayWait: scriptLoad,
				Complexity: "O(N) with N being the length in bytes of the script body.",
				Summary:    "Loads a server-side Lua script, for all nodes.",
			}),
			sub(command.Spec{
				Name: "show", Arity: 3, Usage: "<sha1>", Flags: command.Stale, Since: "8.0.0", Complexity: "O(1)",
				Summary: "Returns the text of a server-side Lua script.", MayWait: scriptShow,
			}),
			command.HelpSpec("5.0.0", "scripting", command.CatScripting),
		},
	}
}

// EVAL script numkeys [key ...] [arg ...]
func evalText(r *command.Request) {
	evaluate(r, func() (s *script.Script, errText string) {
		s, err := Of(r.Handler).scripts.compile(r.Args[1])
		if err != nil {
			return nil, err.Error()
		}
		return s, ""
	})
}

// EVALSHA sha1 numkeys [key ...] [arg ...]
func evalSHA(r *command.Request) {
	evaluate(r, func() (s *script.Script, errText string) {
		return findScript(r, r.Args[1]), ErrNoScript
	})
}

// evaluate runs the script that find returns, or replies with errText if that is nil.
func evaluate(r *command.Request, find func() (s *script.Script, errText string)) {
	keys, args, ok := scriptArgs(r, command.ErrNotInteger)
	if !ok {
		return
	}
	s, errText := find()
	if s == nil {
		r.Fail(errText)
		return
	}
	runScript(r, s.SHA, nil, s.Flags, keys, args, func(run *script.Run, c *script.Call, b []byte) []byte {
		return run.Eval(s, c, b)
	})
}

// scriptArgs splits the arguments of a script or function into keys and other arguments. It replies with an error if
// numkeys is invalid.
func scriptArgs(r *command.Request, noNumber string) (keys, args [][]byte, ok bool) {
	n, isNumber := wire.ParseInt(r.Args[2])
	rest := r.Args[3:]
	switch {
	case !isNumber:
		r.Fail(noNumber)
	case n > int64(len(rest)):
		r.Fail(ErrKeysBeyond)
	case n < 0:
		r.Fail(ErrNegative)
	default:
		return rest[:n], rest[n:], true
	}
	return nil, nil, false
}

// SCRIPT EXISTS sha1 [sha1 ...]
func scriptExists(r *command.Request) {
	r.Reply.Array(len(r.Args) - 2)
	for _, sha := range r.Args[2:] {
		n := int64(0)
		if findScript(r, sha) != nil {
			n = 1
		}
		r.Reply.Int(n)
	}
}

// SCRIPT SHOW sha1
func scriptShow(r *command.Request) {
	s := findScript(r, r.Args[2])
	if s == nil {
		r.Fail("NOSCRIPT No matching script.")
		return
	}
	r.Reply.BulkString(s.Text)
}

// SCRIPT FLUSH [ASYNC|SYNC]
func scriptFlush(r *command.Request) {
	if len(r.Args) > 3 || (len(r.Args) == 3 && !r.Is(2, "sync") && !r.Is(2, "async")) {
		r.Fail(ErrScriptFlush)
		return
	}
	if err := Of(r.Handler).scripts.flush(); err != nil {
		r.FailErr(err)
		return
	}
	r.OK()
}

// SCRIPT LOAD script
func scriptLoad(r *command.Request) {
	s, err := Of(r.Handler).scripts.load(string(bytes.Clone(r.Args[2])))
	if err != nil {
		r.Fail(err.Error())
		return
	}
	r.Reply.BulkString(s.SHA)
}

// SCRIPT KILL
func scriptKill(r *command.Request) { killScript(r, true) }
