package command

import (
	"bytes"
	"strings"

	"github.com/kindredkv/kindred/resp/script"
)

// Scripts run as a step: see step.go. What one does takes effect at once, on whatever keys it comes to.

const (
	ErrNoScript    = "NOSCRIPT No matching script. Please use EVAL."
	ErrKeysBeyond  = "ERR Number of keys can't be greater than number of args"
	ErrNegative    = "ERR Number of keys can't be negative"
	ErrWritesInRO  = "ERR Can not execute a script with write flag using *_ro command."
	ErrClusterFlag = "ERR Can not run script on cluster, 'no-cluster' flag is set."
	ErrScriptFlush = "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
)

func ScriptSpecs() []Spec {
	const scripting = NoScript | SkipMonitor | NoMandatoryKeys | Stale | MovableKeys
	run := func(name, since, summary string, how func(*Request)) Spec {
		s := Spec{
			Name: name, Arity: -3, Flags: scripting, Category: CatScripting, Group: "scripting", Since: since, NumKeys: 2,
			KeyFlags: []KeyFlags{KeyRW | KeyAccess | KeyUpdate}, Complexity: "Depends on the script that is executed.", Summary: summary, MayWait: how,
			Steps: true,
		}
		if strings.HasPrefix(name, "fcall") {
			s.Complexity = "Depends on the function that is executed."
		}
		if strings.HasSuffix(name, "_ro") {
			s.Flags, s.KeyFlags = scripting|ReadOnly, []KeyFlags{KeyRO | KeyAccess}
		}
		return s
	}
	return []Spec{
		run("eval", "2.6.0", "Executes a server-side Lua script.", eval).Taking("<script> <numkeys> [<key> ...] [<arg> ...]"),
		run("eval_ro", "7.0.0", "Executes a read-only server-side Lua script.", eval).Taking("<script> <numkeys> [<key> ...] [<arg> ...]"),
		run("evalsha", "2.6.0", "Executes a server-side Lua script by SHA1 digest.", evalSHA).Taking("<sha1> <numkeys> [<key> ...] [<arg> ...]"),
		run("evalsha_ro", "7.0.0", "Executes a read-only server-side Lua script by SHA1 digest.", evalSHA).Taking("<sha1> <numkeys> [<key> ...] [<arg> ...]"),
		run("fcall", "7.0.0", "Invokes a function.", callFunction).Taking("<function> <numkeys> [<key> ...] [<arg> ...]"),
		run("fcall_ro", "7.0.0", "Invokes a read-only function.", callFunction).Taking("<function> <numkeys> [<key> ...] [<arg> ...]"),
		scriptSpec(), functionSpec(), peerScriptSpec(),
	}
}

func scriptSpec() Spec {
	sub := func(s Spec) Spec {
		s.Flags |= NoScript
		s.Category, s.Group = CatScripting, "scripting"
		return s
	}
	everywhere := []string{"request_policy:all_nodes", "response_policy:all_succeeded"}
	return Spec{
		Name: "script", Arity: -2, Group: "scripting", Since: "2.6.0", Complexity: "Depends on subcommand.",
		Summary: "A container for Lua scripts management commands.",
		Subcommands: []Spec{
			sub(Spec{
				Name: "debug", Arity: 3, Usage: "YES|SYNC|NO", Since: "3.2.0", Complexity: "O(1)", Local: scriptDebug,
				Summary: "Has the next EVAL run under a debugger. Its changes are kept with SYNC only.",
			}),
			sub(Spec{
				Name: "exists", Arity: -3, Usage: "<sha1> ...", Since: "2.6.0", MayWait: scriptExists,
				Tips:       []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				Complexity: "O(N) with N being the number of scripts to check (so checking a single script is an O(1) operation).",
				Summary:    "Determines whether server-side Lua scripts exist in the script cache.",
			}),
			sub(Spec{
				Name: "flush", Arity: -2, Usage: "[ASYNC|SYNC]", Since: "2.6.0", Tips: everywhere, MayWait: scriptFlush,
				Complexity: "O(N) with N being the number of scripts in cache", Summary: "Removes all server-side Lua scripts, at all nodes.",
			}),
			sub(Spec{
				Name: "kill", Arity: 2, Flags: AllowBusy, Since: "2.6.0", Complexity: "O(1)", MayWait: scriptKill,
				Tips:    []string{"request_policy:all_shards", "response_policy:one_succeeded"},
				Summary: "Ends the script that has run for longest at this node, or one at another node when none runs here. It leaves nothing changed.",
			}),
			sub(Spec{
				Name: "load", Arity: 3, Usage: "<script>", Flags: Stale, Since: "2.6.0", Tips: everywhere, MayWait: scriptLoad,
				Complexity: "O(N) with N being the length in bytes of the script body.", Summary: "Loads a server-side Lua script, for all nodes.",
			}),
			sub(Spec{
				Name: "show", Arity: 3, Usage: "<sha1>", Flags: Stale, Since: "8.0.0", Complexity: "O(1)",
				Summary: "Returns the text of a server-side Lua script.", MayWait: scriptShow,
			}),
			HelpSpec("5.0.0", "scripting", CatScripting),
		},
	}
}

// EVAL script numkeys [key ...] [arg ...]
func eval(r *Request) {
	r.evaluate(func() (s *script.Script, fault string) {
		s, err := r.Handler.scripts.compile(r.Args[1])
		if err != nil {
			return nil, err.Error()
		}
		return s, ""
	})
}

// EVALSHA sha1 numkeys [key ...] [arg ...]
func evalSHA(r *Request) {
	r.evaluate(func() (s *script.Script, fault string) {
		return r.findScript(r.Args[1]), ErrNoScript
	})
}

// evaluate runs the script that find returns. Without one the fault is the reply.
func (r *Request) evaluate(find func() (s *script.Script, fault string)) {
	keys, args, ok := r.scriptArgs(ErrNotInteger)
	if !ok {
		return
	}
	s, fault := find()
	if s == nil {
		r.Fail(fault)
		return
	}
	r.runScript(s.SHA, nil, s.Flags, keys, args, func(run *script.Run, c *script.Call, b []byte) []byte {
		return run.Eval(s, c, b)
	})
}

// scriptArgs are the keys and the other arguments of a script or function. When there are not as many keys as it says an error is the
// reply.
func (r *Request) scriptArgs(noNumber string) (keys, args [][]byte, ok bool) {
	n, isNumber := ParseInt(r.Args[2])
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
func scriptExists(r *Request) {
	r.Reply.Array(len(r.Args) - 2)
	for _, sha := range r.Args[2:] {
		n := int64(0)
		if r.findScript(sha) != nil {
			n = 1
		}
		r.Reply.Int(n)
	}
}

// SCRIPT SHOW sha1
func scriptShow(r *Request) {
	s := r.findScript(r.Args[2])
	if s == nil {
		r.Fail("NOSCRIPT No matching script.")
		return
	}
	r.Reply.BulkString(s.Text)
}

// SCRIPT FLUSH [ASYNC|SYNC]
func scriptFlush(r *Request) {
	if len(r.Args) > 3 || len(r.Args) == 3 && !r.Is(2, "sync") && !r.Is(2, "async") {
		r.Fail(ErrScriptFlush)
		return
	}
	if err := r.Handler.scripts.flush(); err != nil {
		r.Fail("ERR " + err.Error())
		return
	}
	r.OK()
}

// SCRIPT LOAD script
func scriptLoad(r *Request) {
	s, err := r.Handler.scripts.load(string(bytes.Clone(r.Args[2])))
	if err != nil {
		r.Fail(err.Error())
		return
	}
	r.Reply.BulkString(s.SHA)
}

// SCRIPT KILL
func scriptKill(r *Request) { r.killScript(true) }
