package config

import (
	"errors"
	"strings"
)

// statement is one directive as given: a line of a file, or a flag with its values.
type statement struct {
	where string // FILE:LINE or --flag
	dir   string // directory that relative includes are relative to
	name  string // in lower case
	words []string
	err   error // why the line cannot be parsed; if set, name and words are invalid
}

// parseFlags reads `--name value …`, as redis-server does: the word after a flag is its value even if it begins with
// dashes, and the values go on up to the next word that does. `--save` alone is `--save ""`. `--name=value` and one
// word `--name value` are understood too, and -p as redis-cli has it.
func parseFlags(args []string) []statement {
	var flags []statement
	for i := 0; i < len(args); {
		name, isFlag := strings.CutPrefix(args[i], "--")
		if args[i] == shortPort {
			name, isFlag = "port", true
		}
		i++
		if !isFlag || name == "" {
			flags = append(flags, statement{where: args[i-1], err: errNotFlag})
			continue
		}
		s := statement{}
		if at := strings.IndexAny(name, "= "); at >= 0 {
			s.words = []string{strings.TrimLeft(name[at+1:], " ")}
			name = name[:at]
		} else if i < len(args) && !(name == "save" && strings.HasPrefix(args[i], "--")) {
			s.words = append(s.words, args[i])
			i++
		} else if name == "save" {
			s.words = []string{""}
		}
		for i < len(args) && !strings.HasPrefix(args[i], "--") && args[i] != shortPort {
			s.words = append(s.words, args[i])
			i++
		}
		s.name = strings.ToLower(name)
		s.where = "--" + s.name
		flags = append(flags, s)
	}
	return flags
}

// shortPort is another way to write --port.
const shortPort = "-p"

// errNotFlag is the error for an argument where a flag is expected.
var errNotFlag = errors.New("expected --directive value")
