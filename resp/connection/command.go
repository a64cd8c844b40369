package connection

import (
	"math/bits"
	"strings"

	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp"
	"github.com/kindredkv/kindred/resp/command"
)

// commandSpecs returns the specs of COMMAND and its subcommands, which describe the command table.
func commandSpecs() []command.Spec {
	const flags = command.Loading | command.Stale
	sub := func(s command.Spec) command.Spec {
		s.Flags, s.Category, s.Group = flags, command.CatConnection, "server"
		return s
	}
	unordered := []string{"nondeterministic_output_order"}
	return []command.Spec{{
		Name: "command", Arity: -1, Flags: flags, Category: command.CatConnection, Tips: unordered,
		Group: "server", Since: "2.8.13",
		Complexity: "O(N) where N is the number of commands", Summary: "Describes all commands.", Local: commandAll,
		Subcommands: []command.Spec{
			sub(command.Spec{
				Name: "count", Arity: 2, Since: "2.8.13", Complexity: "O(1)",
				Summary: "Returns the number of commands.", Local: commandCount,
			}),
			sub(command.Spec{
				Name: "docs", Arity: -2, Tips: unordered, Since: "7.0.0", Usage: "[<command> ...]",
				Complexity: "O(N) where N is the number of commands to look up",
				Summary:    "Returns documentation of some or all commands.", Local: commandDocs,
			}),
			sub(command.Spec{
				Name: "getkeys", Arity: -3, Since: "2.8.13", Usage: "<command> [<arg> ...]",
				Complexity: "O(N) where N is the number of arguments to the command",
				Summary:    "Returns the keys among the arguments of a command.", Local: commandGetKeys,
			}),
			sub(command.Spec{
				Name: "getkeysandflags", Arity: -3, Since: "7.0.0", Usage: "<command> [<arg> ...]",
				Complexity: "O(N) where N is the number of arguments to the command",
				Summary:    "Returns the keys among the arguments of a command, and what it does to them.",
				Local:      commandGetKeysAndFlags,
			}),
			sub(command.Spec{
				Name: "info", Arity: -2, Tips: unordered, Since: "2.8.13", Usage: "[<command> ...]",
				Complexity: "O(N) where N is the number of commands to look up",
				Summary:    "Describes some or all commands.", Local: commandInfo,
			}),
			sub(command.Spec{
				Name: "list", Arity: -2, Tips: unordered, Since: "7.0.0",
				Usage:      "[FILTERBY (MODULE <module> | ACLCAT <category> | PATTERN <pattern>)]",
				Complexity: "O(N) where N is the number of commands",
				Summary:    "Returns the names of commands.", Local: commandList,
			}),
			command.HelpSpec("5.0.0", "server", command.CatConnection),
		},
	}}
}

func commandAll(r *command.Request) {
	t := r.Handler.PublicTable()
	r.Reply.Array(len(t.Specs))
	for i := range t.Specs {
		writeSpec(r.Reply, &t.Specs[i])
	}
}

func commandCount(r *command.Request) { r.Reply.Int(int64(len(r.Handler.PublicTable().Specs))) }

// COMMAND INFO [name ...]
func commandInfo(r *command.Request) {
	if len(r.Args) == 2 {
		commandAll(r)
		return
	}
	r.Reply.Array(len(r.Args) - 2)
	for _, name := range r.Args[2:] {
		if s, ok := r.Handler.PublicTable().Lookup(string(name)); ok {
			writeSpec(r.Reply, s)
		} else {
			r.Reply.Null()
		}
	}
}

// writeSpec writes a spec in the format of COMMAND INFO.
func writeSpec(w *resp.Writer, s *command.Spec) {
	w.Array(10)
	w.BulkString(s.FullName())
	w.Int(int64(s.Arity))
	writeFlags(w, uint32(s.Flags), command.FlagNames[:], "")
	w.Int(int64(s.FirstKey))
	w.Int(int64(s.LastKey))
	w.Int(int64(min(s.FirstKey, 1) * s.KeyStep)) // 0 without a first key
	writeFlags(w, uint32(s.Category), command.CategoryNames[:], "@")
	w.Set(len(s.Tips))
	for _, tip := range s.Tips {
		w.BulkString(tip)
	}
	writeKeySpecs(w, s)
	w.Array(len(s.Subcommands))
	for i := range s.Subcommands {
		writeSpec(w, &s.Subcommands[i])
	}
}

func writeFlags(w *resp.Writer, set uint32, names []string, prefix string) {
	w.Set(bits.OnesCount32(set))
	for i, name := range names {
		if set&(1<<i) != 0 {
			w.SimpleString(prefix + name)
		}
	}
}

// writeKeySpecs writes the key specifications: a single range if all keys have the same flags, otherwise one per key,
// with the final one extending to the last key.
func writeKeySpecs(w *resp.Writer, s *command.Spec) {
	w.Set(len(s.KeyFlags))
	for i, flags := range s.KeyFlags {
		last := 0
		if i == len(s.KeyFlags)-1 {
			last = s.LastKey
			if last >= 0 {
				last = max(0, last-s.FirstKey-i*s.KeyStep)
			}
		}
		w.Map(3)
		w.BulkString("flags")
		writeFlags(w, uint32(flags), command.KeyFlagNames[:], "")
		w.BulkString("begin_search")
		w.Map(2)
		w.BulkString("type")
		numbered := s.NumKeys > 0 && (s.FirstKey == 0 || i > 0)
		stored := s.StoreFrom > 0 && i > 0
		atEnd := s.Name == "migrate" && i > 0
		switch {
		case atEnd:
			writeKeySpec(w, "keyword", "keyword", "KEYS", "startfrom", -2)
		case stored:
			writeKeySpec(w, "keyword", "keyword", storeWords[i-1], "startfrom", s.StoreFrom)
		case s.Keyword != "":
			writeKeySpec(w, "keyword", "keyword", strings.ToUpper(s.Keyword), "startfrom", s.KeywordFrom())
		case numbered:
			writeKeySpec(w, "index", "index", s.NumKeys)
		default:
			writeKeySpec(w, "index", "index", s.FirstKey+i*s.KeyStep)
		}
		w.BulkString("find_keys")
		w.Map(2)
		w.BulkString("type")
		switch {
		case atEnd:
			writeKeySpec(w, "range", "lastkey", -1, "keystep", 1, "limit", 0)
		case stored:
			writeKeySpec(w, "range", "lastkey", 0, "keystep", 1, "limit", 0)
		case numbered:
			writeKeySpec(w, "keynum", "keynumidx", 0, "firstkey", 1, "keystep", max(1, s.KeyStep))
		case s.Keyword != "":
			writeKeySpec(w, "range", "lastkey", -1, "keystep", 1, "limit", 2)
		default:
			writeKeySpec(w, "range", "lastkey", last, "keystep", s.KeyStep, "limit", 0)
		}
	}
}

// storeWords are the keywords that precede a destination key, in the order of KeyFlags.
var storeWords = []string{"STORE", "STOREDIST"}

// writeKeySpec writes a begin_search or find_keys entry: its type, then pairs of a name and an int or string.
func writeKeySpec(w *resp.Writer, kind string, pairs ...any) {
	w.BulkString(kind)
	w.BulkString("spec")
	w.Map(len(pairs) / 2)
	for _, p := range pairs {
		switch p := p.(type) {
		case string:
			w.BulkString(p)
		case int:
			w.Int(int64(p))
		}
	}
}

// COMMAND DOCS [name ...]
func commandDocs(r *command.Request) {
	t := r.Handler.PublicTable()
	var found []*command.Spec
	if len(r.Args) == 2 {
		for i := range t.Specs {
			found = append(found, &t.Specs[i])
		}
	}
	for _, name := range r.Args[2:] {
		if s, ok := t.Lookup(string(name)); ok {
			found = append(found, s)
		}
	}
	r.Reply.Map(len(found))
	for _, s := range found {
		writeDocs(r.Reply, s)
	}
}

// writeDocs writes the name and documentation of a spec.
func writeDocs(w *resp.Writer, s *command.Spec) {
	fields := [][2]string{
		{"summary", s.Summary}, {"since", s.Since}, {"group", s.Group}, {"complexity", s.Complexity},
		{"deprecated_since", s.DeprecatedSince}, {"replaced_by", s.Deprecated},
	}
	count := 0
	for _, f := range fields {
		if f[1] != "" {
			count++
		}
	}
	if s.Deprecated != "" {
		count++
	}
	if len(s.Subcommands) > 0 {
		count++
	}
	arguments := parseUsage(s.Usage)
	if len(arguments) > 0 {
		count++
	}
	w.BulkString(s.FullName())
	w.Map(count)
	for _, f := range fields {
		if f[1] != "" {
			w.BulkString(f[0])
			w.BulkString(f[1])
		}
	}
	if s.Deprecated != "" {
		w.BulkString("doc_flags")
		w.Set(1)
		w.SimpleString("deprecated")
	}
	if len(arguments) > 0 {
		w.BulkString("arguments")
		writeArguments(w, arguments)
	}
	if len(s.Subcommands) > 0 {
		w.BulkString("subcommands")
		w.Map(len(s.Subcommands))
		for i := range s.Subcommands {
			writeDocs(w, &s.Subcommands[i])
		}
	}
}

// keyPositions returns the spec and key positions of the command given to COMMAND GETKEYS. If there are no keys it
// writes the reply itself: an empty array if keys are optional, otherwise an error.
func keyPositions(r *command.Request) (s *command.Spec, positions []int) {
	args := r.Args[2:]
	s = r.Handler.PublicTable().Find(args)
	switch {
	case s == nil:
		r.Fail("ERR Invalid command specified")
		return nil, nil
	case !s.OnKeys():
		r.Fail("ERR The command has no key arguments")
		return nil, nil
	case !s.ArityOK(len(args)):
		r.Fail("ERR Invalid number of arguments specified for command")
		return nil, nil
	}
	positions = s.KeyPositions(args)
	switch {
	case positions != nil:
		return s, positions
	case s.Flags&command.NoMandatoryKeys != 0:
		r.Reply.Array(0)
	default:
		r.Fail("ERR Invalid arguments specified for command")
	}
	return nil, nil
}

// COMMAND GETKEYS command [arg ...]
func commandGetKeys(r *command.Request) {
	_, positions := keyPositions(r)
	if positions == nil {
		return
	}
	r.Reply.Array(len(positions))
	for _, i := range positions {
		r.Reply.Bulk(r.Args[2+i])
	}
}

// COMMAND GETKEYSANDFLAGS command [arg ...]
func commandGetKeysAndFlags(r *command.Request) {
	s, positions := keyPositions(r)
	if positions == nil {
		return
	}
	r.Reply.Array(len(positions))
	for n, i := range positions {
		r.Reply.Array(2)
		r.Reply.Bulk(r.Args[2+i])
		writeFlags(r.Reply, uint32(s.KeyFlagsAt(n, r.Args[2:])&^command.KeyIncomplete), command.KeyFlagNames[:], "")
	}
}

// COMMAND LIST [FILTERBY (MODULE module | ACLCAT category | PATTERN pattern)]
func commandList(r *command.Request) {
	keep := func(*command.Spec) bool { return true }
	switch {
	case len(r.Args) == 2:
	case len(r.Args) != 5 || !r.Is(2, "filterby"):
		r.Fail(command.ErrSyntax)
		return
	case r.Is(3, "module"):
		keep = func(*command.Spec) bool { return false }
	case r.Is(3, "aclcat"):
		set := categoryOf(string(r.Args[4]))
		keep = func(s *command.Spec) bool { return s.Category&set != 0 }
	case r.Is(3, "pattern"):
		pattern := string(r.Args[4])
		keep = func(s *command.Spec) bool { return glob.MatchFold(pattern, s.FullName()) }
	default:
		r.Fail(command.ErrSyntax)
		return
	}
	var names []string
	for _, s := range r.Handler.PublicTable().All {
		if keep(s) {
			names = append(names, s.FullName())
		}
	}
	r.Reply.Array(len(names))
	for _, name := range names {
		r.Reply.BulkString(name)
	}
}

// categoryOf returns the named ACL category, or 0 if there is none.
func categoryOf(name string) command.Category {
	for i, n := range command.CategoryNames {
		if strings.EqualFold(n, name) {
			return 1 << i
		}
	}
	return 0
}
