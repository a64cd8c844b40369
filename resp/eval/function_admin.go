package eval

import (
	"errors"

	"github.com/kindredkv/kindred/cluster"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/rdb"
	"github.com/kindredkv/kindred/resp/script"
)

func functionSpec() command.Spec {
	shards := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	sub := func(s command.Spec) command.Spec {
		s.Flags |= command.NoScript
		s.Category, s.Group, s.Since = command.CatScripting, "scripting", "7.0.0"
		return s
	}
	return command.Spec{
		Name: "function", Arity: -2, Group: "scripting", Since: "7.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for function commands.",
		Subcommands: []command.Spec{
			sub(command.Spec{
				Name: "delete", Arity: 3, Usage: "<library-name>", Flags: command.WriteFlag, Tips: shards,
				Complexity: "O(1)", MayWait: functionDelete,
				Summary: "Deletes a library and its functions, at all nodes.",
			}),
			sub(command.Spec{
				Name: "dump", Arity: 2, Complexity: "O(N) where N is the number of functions", MayWait: functionDump,
				Summary: "Dumps all libraries into a serialized binary payload.",
			}),
			sub(command.Spec{
				Name: "flush", Arity: -2, Usage: "[ASYNC|SYNC]", Flags: command.WriteFlag, Tips: shards,
				MayWait:    functionFlush,
				Complexity: "O(N) where N is the number of functions deleted",
				Summary:    "Deletes all libraries and functions, at all nodes.",
			}),
			sub(command.Spec{
				Name: "kill", Arity: 2, Flags: command.AllowBusy, Complexity: "O(1)", MayWait: functionKill,
				Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"},
				Summary: "Ends the function that has run for longest at this node, or one at another node when none " +
					"runs here. It leaves nothing changed.",
			}),
			sub(command.Spec{
				Name: "list", Arity: -2, Usage: "[LIBRARYNAME <library-name-pattern>] [WITHCODE]", Tips: []string{
					"nondeterministic_output_order",
				},
				Complexity: "O(N) where N is the number of functions", MayWait: functionList,
				Summary: "Returns information about all libraries.",
			}),
			sub(command.Spec{
				Name: "load", Arity: -3, Usage: "[REPLACE] <function-code>", Flags: command.WriteFlag | command.DenyOOM,
				Tips: shards, MayWait: functionLoad,
				Complexity: "O(1) (considering compilation time is redundant)",
				Summary:    "Creates a library, for all nodes.",
			}),
			sub(command.Spec{
				Name: "restore", Arity: -3, Usage: "<serialized-value> [FLUSH|APPEND|REPLACE]",
				Flags: command.WriteFlag | command.DenyOOM, Tips: shards,
				Complexity: "O(N) where N is the number of functions on the payload", MayWait: functionRestore,
				Summary: "Restores all libraries from a payload.",
			}),
			sub(command.Spec{
				Name: "stats", Arity: 2, Flags: command.AllowBusy, Complexity: "O(1)", MayWait: functionStats,
				Tips:    []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
				Summary: "Returns information about a function during execution, at this node.",
			}),
			command.HelpSpec("7.0.0", "scripting", command.CatScripting),
		},
	}
}

// failShared replies with the error of a failed change to the shared libraries.
func failShared(r *command.Request, err error) {
	if errors.Is(err, metadata.ErrNotKept) || errors.Is(err, metadata.ErrTooLarge) ||
		errors.Is(err, cluster.ErrRemoved) {
		r.FailErr(err)
		return
	}
	r.Fail(err.Error())
}

// FUNCTION LOAD [REPLACE] function-code
func functionLoad(r *command.Request) {
	last := len(r.Args) - 1
	replace := false
	for i := 2; i < last; i++ {
		if !r.Is(i, "replace") {
			r.Fail("ERR Unknown option given: " + command.Quoted(r.Args[i]))
			return
		}
		replace = true
	}
	s := &Of(r.Handler).scripts
	loaded, err := s.addLibraries(r, []string{string(r.Args[last])}, false,
		func(known *libraryIndex, fresh []*script.Library) error {
			if known.byName.Contains(fresh[0].Name) && !replace {
				return errors.New("ERR Library '" + fresh[0].Name + "' already exists")
			}
			return known.checkConflicts(fresh)
		})
	if err != nil {
		failShared(r, err)
		return
	}
	r.Reply.BulkString(loaded[0].Name)
}

// FUNCTION DELETE library-name
func functionDelete(r *command.Request) {
	s := &Of(r.Handler).scripts
	s.changing.Lock()
	defer s.changing.Unlock()
	name := string(r.Args[2])
	if !s.current(&scriptHost{r: r}).byName.Contains(name) {
		if s.repeats.consume(r, name, "") {
			r.OK()
		} else {
			r.Fail("ERR Library not found")
		}
		return
	}
	if err := s.shared.Delete(FunctionPrefix + name); err != nil {
		failShared(r, err)
		return
	}
	s.repeats.discardOwn(name)
	r.OK()
}

// FUNCTION FLUSH [ASYNC|SYNC]
func functionFlush(r *command.Request) {
	if len(r.Args) > 3 {
		r.FailSubcommand()
		return
	}
	if len(r.Args) == 3 && !r.Is(2, "sync") && !r.Is(2, "async") {
		r.Fail("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
		return
	}
	s := &Of(r.Handler).scripts
	if err := s.shared.DeleteAll(FunctionPrefix); err != nil {
		failShared(r, err)
		return
	}
	s.repeats.discardOwn()
	r.OK()
}

// FUNCTION LIST [LIBRARYNAME library-name-pattern] [WITHCODE]
func functionList(r *command.Request) {
	pattern, withCode, named := "*", false, false
	for i := 2; i < len(r.Args); i++ {
		switch {
		case !withCode && r.Is(i, "withcode"):
			withCode = true
		case !named && r.Is(i, "libraryname"):
			i++
			if i == len(r.Args) {
				r.Fail("ERR library name argument was not given")
				return
			}
			pattern, named = string(r.Args[i]), true
		default:
			r.Fail("ERR Unknown argument " + command.Quoted(r.Args[i]))
			return
		}
	}
	known := Of(r.Handler).scripts.current(&scriptHost{r: r})
	var shown []*script.Library
	for name, l := range known.byName.All() {
		if glob.MatchFold(pattern, name) {
			shown = append(shown, l)
		}
	}
	r.Reply.Array(len(shown))
	for _, l := range shown {
		replyLibrary(r, l, withCode)
	}
}

func replyLibrary(r *command.Request, l *script.Library, withCode bool) {
	w := r.Reply
	if withCode {
		w.Map(4)
	} else {
		w.Map(3)
	}
	w.BulkString("library_name")
	w.BulkString(l.Name)
	w.BulkString("engine")
	w.BulkString("LUA")
	w.BulkString("functions")
	w.Array(len(l.Functions))
	for _, f := range l.Functions {
		w.Map(3)
		w.BulkString("name")
		w.BulkString(f.Name)
		w.BulkString("description")
		if f.Described {
			w.BulkString(f.Description)
		} else {
			w.Null()
		}
		w.BulkString("flags")
		flags := f.Flags.Names()
		w.Set(len(flags))
		for _, name := range flags {
			w.SimpleString(name)
		}
	}
	if withCode {
		w.BulkString("library_code")
		w.BulkString(l.Code)
	}
}

// FUNCTION DUMP
func functionDump(r *command.Request) {
	r.Reply.Bulk(rdb.EncodeLibraries(LibraryCodes(r)))
}

// LibraryCodes returns the source of all libraries, sorted by name.
func LibraryCodes(r *command.Request) (codes []string) {
	known := Of(r.Handler).scripts.current(&scriptHost{r: r})
	for l := range known.byName.Values() {
		codes = append(codes, l.Code)
	}
	return codes
}

// maxLibraryBytes limits the total source size in a FUNCTION RESTORE payload.
const maxLibraryBytes = 64 << 20

// FUNCTION RESTORE serialized-value [FLUSH|APPEND|REPLACE]
func functionRestore(r *command.Request) {
	flush, replace := false, false
	switch {
	case len(r.Args) > 4:
		r.FailSubcommand()
		return
	case len(r.Args) == 3 || r.Is(3, "append"):
	case r.Is(3, "flush"):
		flush = true
	case r.Is(3, "replace"):
		replace = true
	default:
		r.Fail("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		return
	}
	codes, err := rdb.DecodeLibraries(r.Args[2], maxLibraryBytes)
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		r.Fail("ERR DUMP payload version or checksum are wrong")
		return
	case err != nil:
		r.Fail("ERR given type is not a function")
		return
	}
	s := &Of(r.Handler).scripts
	_, err = s.addLibraries(r, codes, flush, func(known *libraryIndex, fresh []*script.Library) error {
		for _, l := range fresh {
			if known.byName.Contains(l.Name) && !replace {
				return errors.New("ERR Library " + l.Name + " already exists")
			}
		}
		return known.checkConflicts(fresh)
	})
	if err != nil {
		failShared(r, err)
		return
	}
	r.OK()
}

// FUNCTION KILL
func functionKill(r *command.Request) { killScript(r, false) }

// FUNCTION STATS
func functionStats(r *command.Request) {
	known := Of(r.Handler).scripts.current(&scriptHost{r: r})
	w := r.Reply
	w.Map(2)
	w.BulkString("running_script")
	replyRunning(r)
	w.BulkString("engines")
	w.Map(1)
	w.BulkString("LUA")
	w.Map(2)
	w.BulkString("libraries_count")
	w.Int(int64(known.byName.Len()))
	w.BulkString("functions_count")
	w.Int(int64(known.functions))
}

func replyRunning(r *command.Request) {
	s := &Of(r.Handler).scripts.running
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := s.oldest(func(r *runningScript) bool { return !r.eval })
	w := r.Reply
	if oldest == nil {
		w.Null()
		return
	}
	w.Map(3)
	w.BulkString("name")
	w.BulkString(oldest.name)
	w.BulkString("command")
	w.Array(len(oldest.args))
	for _, arg := range oldest.args {
		w.Bulk(arg)
	}
	w.BulkString("duration_ms")
	w.Int(r.Handler.Now().Sub(oldest.began).Milliseconds())
}
