package command

import "strings"

// CommandlogSpec is Valkey's COMMANDLOG: SLOWLOG, and two more such logs for large requests and replies.
func CommandlogSpec() Spec {
	const kinds = "(SLOW|LARGE-REQUEST|LARGE-REPLY)"
	sub := func(s Spec, tips ...string) Spec {
		s.Flags, s.Group, s.Since = Admin|Loading|Stale, "server", "8.1.0"
		s.Tips = append([]string{"request_policy:all_nodes"}, tips...)
		return s
	}
	return Spec{
		Name: "commandlog", Arity: -2, Group: "server", Since: "8.1.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about slow and large commands.",
		Subcommands: []Spec{
			sub(Spec{
				Name: "get", Arity: 4, Usage: "<count> " + kinds, MayWait: commandlogGet,
				Complexity: "O(N) where N is the number of entries returned",
				Summary:    "Returns the latest entries of a log, -1 for all.",
			}, "nondeterministic_output"),
			sub(Spec{
				Name: "len", Arity: 3, Usage: kinds, MayWait: commandlogLen, Complexity: "O(1)",
				Summary: "Returns the number of entries in a log.",
			}, "response_policy:agg_sum", "nondeterministic_output"),
			sub(Spec{
				Name: "reset", Arity: 3, Usage: kinds, MayWait: commandlogReset,
				Complexity: "O(N) where N is the number of entries in the log", Summary: "Empties a log.",
			}, "response_policy:all_succeeded"),
			HelpSpec("8.1.0", "server", 0),
		},
	}
}

// namedLog returns the log that the last argument names, or replies with an error and returns nil.
func namedLog(r *Request) *slowlog {
	switch strings.ToLower(string(r.Args[len(r.Args)-1])) {
	case "slow":
		return &r.Handler.slowlog
	case "large-request":
		return &r.Handler.Stats.Meters.requests
	case "large-reply":
		return &r.Handler.Stats.Meters.replies
	}
	r.Fail("ERR type should be one of the following: slow, large-request, large-reply")
	return nil
}

// COMMANDLOG GET count type
func commandlogGet(r *Request) {
	count, ok := logCount(r)
	if !ok {
		return
	}
	if log := namedLog(r); log != nil {
		log.write(r.Reply, count)
	}
}

// COMMANDLOG LEN type
func commandlogLen(r *Request) {
	if log := namedLog(r); log != nil {
		r.Reply.Int(int64(len(log.latest(-1))))
	}
}

// COMMANDLOG RESET type
func commandlogReset(r *Request) {
	if log := namedLog(r); log != nil {
		log.reset()
		r.OK()
	}
}
