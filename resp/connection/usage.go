package connection

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kindredkv/kindred/resp"
)

// The usage syntax describes a command's arguments for HELP and for COMMAND DOCS, from which redis-cli builds its
// hints:
//
//	<name>  a value
//	WORD    a literal token; if a value or parentheses follow, it introduces them
//	( )     a group
//	[ ]     optional
//	 |      alternatives
//	 ...    one or more; in (WORD <name>) ... the token repeats too

// argument is an argument as COMMAND DOCS describes it: a value, a token, a block or a set of alternatives.
type argument struct {
	name, kind, token          string
	optional, multiple, tokens bool // tokens: the token is repeated, too
	parts                      []argument
}

// usageParser holds the unparsed tokens of a usage string.
type usageParser []string

var usageWords = regexp.MustCompile(`<[^>]*>|\.\.\.|[][()|]|[^][()|<\s]+`)

// LeastArguments returns the minimum number of arguments that a usage string allows, and any tokens left unparsed.
func LeastArguments(usage string) (n int, left []string) {
	p := usageParser(usageWords.FindAllString(usage, -1))
	p.choice()
	for _, a := range parseUsage(usage) {
		n += a.minWords()
	}
	return n, p
}

// minWords returns the minimum number of words that the argument takes.
func (a argument) minWords() (n int) {
	switch {
	case a.optional:
		return 0
	case a.kind == "oneof":
		n = a.parts[0].minWords()
		for _, part := range a.parts {
			n = min(n, part.minWords())
		}
	case a.kind == "block":
		for _, part := range a.parts {
			n += part.minWords()
		}
	default:
		n = 1
	}
	if a.token != "" && a.kind != "pure-token" {
		n++
	}
	return n
}

// parseUsage parses a usage string.
func parseUsage(usage string) []argument {
	p := usageParser(usageWords.FindAllString(usage, -1))
	a := p.choice()
	if a.kind == "block" && a.token == "" && !a.optional && !a.multiple {
		return a.parts
	}
	return []argument{a}
}

func (p *usageParser) next() (word string) {
	if len(*p) > 0 {
		word, *p = (*p)[0], (*p)[1:]
	}
	return word
}

func (p *usageParser) at(words ...string) bool { return len(*p) > 0 && slices.Contains(words, (*p)[0]) }

func (p *usageParser) sequence() (out []argument) {
	for len(*p) > 0 && !p.at("|", ")", "]") {
		out = append(out, p.argument())
	}
	return out
}

func (p *usageParser) argument() (a argument) {
	word := p.next()
	switch {
	case word == "(" || word == "[":
		a = p.choice()
		a.optional = a.optional || word == "["
		p.next()
		a.tokens = a.tokens || (a.token != "" && p.at("..."))
	case word[0] == '<':
		name := strings.Trim(word, "<>")
		a = argument{name: name, kind: valueKind(name)}
	case p.at("(") || (len(*p) > 0 && (*p)[0][0] == '<'):
		a = p.argument()
		a.token = word
		return a
	default:
		a = argument{name: strings.ToLower(word), kind: "pure-token", token: word}
	}
	if p.at("...") {
		p.next()
		a.multiple = true
	}
	return a
}

// choice parses alternatives up to a closing bracket or the end.
func (p *usageParser) choice() argument {
	var parts []argument
	for {
		part := group("block", p.sequence())
		parts = append(parts, part)
		if !p.at("|") {
			return group("oneof", parts)
		}
		p.next()
	}
}

func group(kind string, parts []argument) argument {
	if len(parts) == 1 {
		return parts[0]
	}
	a := argument{kind: kind, parts: parts}
	if len(parts) > 0 {
		a.name = parts[0].name
	}
	return a
}

// valueKinds lists the value names of each type. All other values are strings.
var valueKinds = map[string][]string{
	"key":       {"key", "key1", "key2", "newkey", "source", "sourcekey", "src", "destination", "destkey", "dst"},
	"pattern":   {"pattern"},
	"unix-time": {"unix-time-seconds", "unix-time-milliseconds"},
	"double":    {"height", "increment", "latitude", "longitude", "radius", "score", "timeout", "weight", "width"},
	"integer": {
		"bit", "client-id", "count", "cursor", "db", "decrement", "destination-db", "entries-added", "entries-read",
		"frequency", "index", "index1",
		"index2", "len", "limit", "maxcount", "maxsize", "milliseconds", "min-idle-time", "ms", "num-matches",
		"numfields", "numkeys", "numlocal", "numreplicas", "offset", "protover", "r",
		"num-vertices", "numids", "rank", "seconds", "slot", "ttl", "w",
	},
}

func valueKind(name string) string {
	for kind, names := range valueKinds {
		if slices.Contains(names, name) {
			return kind
		}
	}
	return "string"
}

// writeArguments writes arguments in the format of COMMAND DOCS.
func writeArguments(w *resp.Writer, arguments []argument) {
	w.Array(len(arguments))
	for _, a := range arguments {
		var flags []string
		for _, f := range []struct {
			name string
			set  bool
		}{{"optional", a.optional}, {"multiple", a.multiple}, {"multiple_token", a.tokens}} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
		w.Map(2 + min(1, len(a.token)) + min(1, len(flags)) + min(1, len(a.parts)))
		w.BulkString("name")
		w.BulkString(a.name)
		w.BulkString("type")
		w.BulkString(a.kind)
		if a.token != "" {
			w.BulkString("token")
			w.BulkString(a.token)
		}
		if len(flags) > 0 {
			w.BulkString("flags")
			w.Set(len(flags))
			for _, f := range flags {
				w.SimpleString(f)
			}
		}
		if len(a.parts) > 0 {
			w.BulkString("arguments")
			writeArguments(w, a.parts)
		}
	}
}
