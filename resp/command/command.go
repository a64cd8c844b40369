package command

import (
	"math/bits"
	"strings"

	"github.com/kindredkv/kindred/internal/glob"
	"github.com/kindredkv/kindred/resp"
)

// commandSpecs are COMMAND and its subcommands: what the table tells of itself.
func commandSpecs() []Spec {
	const flags = Loading | Stale
	sub := func(s Spec) Spec {
		s.Flags, s.Category, s.Group = flags, CatConnection, "server"
		return s
	}
	unordered := []string{"nondeterministic_output_order"}
	return []Spec{{
		Name: "command", Arity: -1, Flags: flags, Category: CatConnection, Tips: unordered, Group: "server", Since: "2.8.13",
		Complexity: "O(N) where N is the number of commands", Summary: "Describes all commands.", Local: commandAll,
		Subcommands: []Spec{
			sub(Spec{
				Name: "count", Arity: 2, Since: "2.8.13", Complexity: "O(1)",
				Summary: "Returns the number of commands.", Local: commandCount,
			}),
			sub(Spec{
				Name: "docs", Arity: -2, Tips: unordered, Since: "7.0.0", Usage: "[<command> ...]",
				Complexity: "O(N) where N is the number of commands to look up",
				Summary:    "Returns documentation of some or all commands.", Local: commandDocs,
			}),
			sub(Spec{
				Name: "getkeys", Arity: -3, Since: "2.8.13", Usage: "<command> [<arg> ...]",
				Complexity: "O(N) where N is the number of arguments to the command",
				Summary:    "Returns the keys among the arguments of a command.", Local: commandGetKeys,
			}),
			sub(Spec{
				Name: "getkeysandflags", Arity: -3, Since: "7.0.0", Usage: "<command> [<arg> ...]",
				Complexity: "O(N) where N is the number of arguments to the command",
				Summary:    "Returns the keys among the arguments of a command, and what it does to them.", Local: commandGetKeysAndFlags,
			}),
			sub(Spec{
				Name: "info", Arity: -2, Tips: unordered, Since: "2.8.13", Usage: "[<command> ...]",
				Complexity: "O(N) where N is the number of commands to look up",
				Summary:    "Describes some or all commands.", Local: commandInfo,
			}),
			sub(Spec{
				Name: "list", Arity: -2, Tips: unordered, Since: "7.0.0",
				Usage:      "[FILTERBY (MODULE <module> | ACLCAT <category> | PATTERN <pattern>)]",
				Complexity: "O(N) where N is the number of commands",
				Summary:    "Returns the names of commands.", Local: commandList,
			}),
			HelpSpec("5.0.0", "server", CatConnection),
		},
	}}
}

func commandAll(r *Request) {
	t := r.Handler.public
	r.Reply.Array(len(t.Specs))
	for i := range t.Specs {
		writeSpec(r.Reply, &t.Specs[i])
	}
}

func commandCount(r *Request) { r.Reply.Int(int64(len(r.Handler.public.Specs))) }

// COMMAND INFO [name ...]
func commandInfo(r *Request) {
	if len(r.Args) == 2 {
		commandAll(r)
		return
	}
	r.Reply.Array(len(r.Args) - 2)
	for _, name := range r.Args[2:] {
		if s, ok := r.Handler.public.Lookup(string(name)); ok {
			writeSpec(r.Reply, s)
		} else {
			r.Reply.Null()
		}
	}
}

// writeSpec describes a row as COMMAND INFO does.
func writeSpec(w *resp.Writer, s *Spec) {
	w.Array(10)
	w.BulkString(s.fullName)
	w.Int(int64(s.Arity))
	writeFlags(w, uint32(s.Flags), flagNames[:], "")
	w.Int(int64(s.FirstKey))
	w.Int(int64(s.LastKey))
	w.Int(int64(min(s.FirstKey, 1) * s.Step)) // 0 without a first key
	writeFlags(w, uint32(s.Category), CategoryNames[:], "@")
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

// writeKeySpecs describes the key positions: one range when all keys are used alike, else each on its own, the last up to
// the last key.
func writeKeySpecs(w *resp.Writer, s *Spec) {
	w.Set(len(s.KeyFlags))
	for i, flags := range s.KeyFlags {
		last := 0
		if i == len(s.KeyFlags)-1 {
			if last = s.LastKey; last >= 0 {
				last = max(0, last-s.FirstKey-i*s.Step)
			}
		}
		w.Map(3)
		w.BulkString("flags")
		writeFlags(w, uint32(flags), keyFlagNames[:], "")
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
			writeKeySpec(w, "keyword", "keyword", strings.ToUpper(s.Keyword), "startfrom", s.keywordFrom())
		case numbered:
			writeKeySpec(w, "index", "index", s.NumKeys)
		default:
			writeKeySpec(w, "index", "index", s.FirstKey+i*s.Step)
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
			writeKeySpec(w, "keynum", "keynumidx", 0, "firstkey", 1, "keystep", max(1, s.Step))
		case s.Keyword != "":
			writeKeySpec(w, "range", "lastkey", -1, "keystep", 1, "limit", 2)
		default:
			writeKeySpec(w, "range", "lastkey", last, "keystep", s.Step, "limit", 0)
		}
	}
}

// storeWords are the words before a key in which a command stores its result, in the order of KeyFlags.
var storeWords = []string{"STORE", "STOREDIST"}

// writeKeySpec describes where keys begin, or how they are found behind that: a type, and names with numbers or words.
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
func commandDocs(r *Request) {
	t := r.Handler.public
	var found []*Spec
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

// writeDocs writes the name and the documentation of a row.
func writeDocs(w *resp.Writer, s *Spec) {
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
	w.BulkString(s.fullName)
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

// keyedBy finds the row and the keys' positions of the command that COMMAND GETKEYS is asked about. Where there are none the
// reply is an error, or no keys if the command may do without.
func keyedBy(r *Request) (s *Spec, places []int) {
	args := r.Args[2:]
	s = r.Handler.public.Find(args)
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
	places = s.places(args)
	switch {
	case places != nil:
		return s, places
	case s.Flags&NoMandatoryKeys != 0:
		r.Reply.Array(0)
	default:
		r.Fail("ERR Invalid arguments specified for command")
	}
	return nil, nil
}

// places are the positions of all keys in a command; nil when it has none, or a wrong number of them.
func (s *Spec) places(args [][]byte) []int { return s.appendPlaces(nil, args) }

// appendNames appends the names of a command's keys.
func (s *Spec) appendNames(names, args [][]byte) [][]byte {
	var room [usualKeys]int
	for _, i := range s.appendPlaces(room[:0], args) {
		names = append(names, args[i])
	}
	return names
}

// usualKeys is how many keys most commands, scripts and transactions have at most.
const usualKeys = 16

func (s *Spec) appendPlaces(places []int, args [][]byte) []int {
	first, last, step := s.Keys(args)
	if first == 0 {
		return places
	}
	if s.NumKeys > 0 && s.FirstKey > 0 {
		places = append(places, s.FirstKey)
	}
	for i := first; i <= last; i += step {
		places = append(places, i)
	}
	if s.Target != nil {
		if stored := s.Target(args); stored > 0 {
			places = append(places, stored)
		}
	}
	return places
}

// keyFlagsAt tells what a command does to the key at one of its places, by the number of that.
func (s *Spec) keyFlagsAt(n int, args [][]byte) KeyFlags {
	flags := s.KeyFlags[min(n, len(s.KeyFlags)-1)]
	switch {
	case flags&KeyVariableFlags != 0:
		return s.KeyFlagsOf(args)
	case s.Name == "sort" && n > 0: // what it stores to, which may stand anywhere and has no key spec
		return KeyOW | KeyUpdate
	}
	return flags
}

// COMMAND GETKEYS command [arg ...]
func commandGetKeys(r *Request) {
	_, places := keyedBy(r)
	if places == nil {
		return
	}
	r.Reply.Array(len(places))
	for _, i := range places {
		r.Reply.Bulk(r.Args[2+i])
	}
}

// COMMAND GETKEYSANDFLAGS command [arg ...]
func commandGetKeysAndFlags(r *Request) {
	s, places := keyedBy(r)
	if places == nil {
		return
	}
	r.Reply.Array(len(places))
	for n, i := range places {
		r.Reply.Array(2)
		r.Reply.Bulk(r.Args[2+i])
		writeFlags(r.Reply, uint32(s.keyFlagsAt(n, r.Args[2:])&^KeyIncomplete), keyFlagNames[:], "")
	}
}

// COMMAND LIST [FILTERBY (MODULE module | ACLCAT category | PATTERN pattern)]
func commandList(r *Request) {
	keep := func(*Spec) bool { return true }
	switch {
	case len(r.Args) == 2:
	case len(r.Args) != 5 || !r.Is(2, "filterby"):
		r.Fail(ErrSyntax)
		return
	case r.Is(3, "module"):
		keep = func(*Spec) bool { return false }
	case r.Is(3, "aclcat"):
		set := categoryOf(string(r.Args[4]))
		keep = func(s *Spec) bool { return s.Category&set != 0 }
	case r.Is(3, "pattern"):
		pattern := string(r.Args[4])
		keep = func(s *Spec) bool { return glob.MatchFold(pattern, s.fullName) }
	default:
		r.Fail(ErrSyntax)
		return
	}
	var names []string
	for _, s := range r.Handler.public.All {
		if keep(s) {
			names = append(names, s.fullName)
		}
	}
	r.Reply.Array(len(names))
	for _, name := range names {
		r.Reply.BulkString(name)
	}
}

// categoryOf is the category of that name, 0 for none.
func categoryOf(name string) Category {
	for i, n := range CategoryNames {
		if strings.EqualFold(n, name) {
			return 1 << i
		}
	}
	return 0
}
