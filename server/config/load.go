package config

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kindredkv/kindred/resp/acl"
	"github.com/kindredkv/kindred/resp/command"
)

// Limits on the nesting of includes and on the size of one file.
const (
	maxIncludes = 16
	maxFileSize = 16 << 20
)

// Loaded is a configuration and where it came from.
type Loaded struct {
	Config Config
	// File is the absolute path that CONFIG REWRITE writes to; empty without a file or with standard input.
	File string
	// Warnings are lines for the log: one per setting that may surprise users, and one for all harmless ones.
	Warnings []string
}

// Load reads the arguments of `serve`: [FILE|-] [--directive value …], "-" being stdin. What is not given has its
// default; flags override the file and later lines override earlier ones. The error joins every [Fault] found, in the
// order of the input, then those of the configuration as a whole.
func Load(args []string, stdin io.Reader) (*Loaded, error) {
	l := loader{config: Default()}
	result := &Loaded{}
	var file []statement
	var source string
	var err error
	switch {
	case len(args) == 0 || (args[0] != "-" && strings.HasPrefix(args[0], "-")):
	case args[0] == "-":
		source, args = "stdin", args[1:]
		file, err = read(source, ".", stdin)
	default:
		source, args = args[0], args[1:]
		if result.File, err = filepath.Abs(source); err != nil {
			return nil, fmt.Errorf("find the configuration file: %w", err)
		}
		file, err = readFile(source)
	}
	if err != nil {
		l.fault(statement{where: source}, err)
	}
	l.apply(file)
	l.apply(parseFlags(args))
	l.finish()
	result.Config, result.Warnings = l.config, l.warnings
	if err := joinFaults(l.faults); err != nil {
		return nil, err
	}
	return result, nil
}

// loader applies statements to a configuration and collects errors and warnings.
type loader struct {
	config   Config
	faults   []*Fault
	warnings []string
	// gathered marks the accumulating directives already given in this layer (the file, or the flags).
	gathered map[*Directive]bool
	depth    int // of includes
	notes    []note
	commands *command.Table // after the renames so far; nil: none
	users    []userLine
	// permissions are the commands that ACL rules can name; built on first use.
	permissions *acl.Commands
}

// readFile returns the statements of a file.
func readFile(path string) ([]statement, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot open: %w", unwrapPath(err))
	}
	defer func() { _ = f.Close() }() // read-only
	return read(path, filepath.Dir(path), f)
}

// unwrapPath removes the path that os errors repeat.
func unwrapPath(err error) error {
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

// read parses the statements from a reader.
func read(source, dir string, from io.Reader) ([]statement, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxFileSize+1))
	if err == nil && len(text) > maxFileSize {
		err = fmt.Errorf("more than %d bytes", maxFileSize)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read: %w", unwrapPath(err))
	}
	decoded, err := decode(text)
	if err != nil {
		return nil, err
	}
	return statements(source, dir, decoded), nil
}

// statements splits text into lines.
func statements(source, dir, text string) []statement {
	var list []statement
	number := 0
	for line := range strings.Lines(text) {
		number++
		words, err := splitDirective(line)
		if err == nil && len(words) == 0 {
			continue
		}
		s := statement{where: source + ":" + strconv.Itoa(number), dir: dir, err: err}
		if err == nil {
			s.name, s.words = strings.ToLower(words[0]), words[1:]
		}
		list = append(list, s)
	}
	return list
}

// apply applies the statements of one layer.
func (l *loader) apply(layer []statement) {
	if l.depth == 0 {
		l.gathered = make(map[*Directive]bool)
	}
	for _, s := range layer {
		if s.err != nil {
			l.fault(s, s.err)
			continue
		}
		if d, ok := lookup(s.name); ok {
			l.assign(d, s)
		} else {
			l.special(s)
		}
	}
}

// assign applies a statement whose directive is in the table.
func (l *loader) assign(d *Directive, s statement) {
	words := s.words
	if d.gathers && l.gathered[d] && len(words) > 0 && words[0] != "" {
		words = append(strings.Fields(d.text(&l.config)), words...)
	}
	if err := d.assign(&l.config, words); err != nil {
		s.name = d.Name
		l.fault(s, err)
		return
	}
	l.gathered[d] = d.gathers
	if !utf8.ValidString(strings.Join(words, " ")) {
		l.warning(s, "the value of %s is not UTF-8, which clients may expect: save the file as UTF-8", d.Name)
	}
	if d.Inert {
		l.ignored(s, d)
	}
}

// special applies the statements that are not values.
func (l *loader) special(s statement) {
	switch s.name {
	case "include":
		l.include(s)
	case "list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands":
		// Redis accepts and discards these.
		l.ignored(s, nil)
	case "user":
		l.user(s)
	case "rename-command":
		l.rename(s)
	case "sentinel":
		l.fault(s, errSentinel)
	case "role":
		l.fault(s, acl.ErrRoles)
	case "loadmodule":
		l.warning(s, "loadmodule has no effect: the commands of modules are unknown here")
	default:
		if ofModule(s.name) {
			l.ignored(s, nil)
			return
		}
		l.faults = append(l.faults, &Fault{Where: s.where, Directive: s.name, Err: ErrUnknown, Near: nearest(s.name)})
	}
}

// include applies the files that a pattern names, in the order of their names. As in Redis a pattern with wildcards may
// match none.
func (l *loader) include(s statement) {
	if len(s.words) != 1 || s.words[0] == "" {
		l.fault(s, errWordCount)
		return
	}
	paths, err := included(s.dir, s.words[0])
	if err != nil {
		l.fault(s, err)
		return
	}
	if l.depth == maxIncludes {
		l.fault(s, fmt.Errorf("includes are nested more than %d deep", maxIncludes))
		return
	}
	l.depth++
	defer func() { l.depth-- }()
	for _, path := range paths {
		layer, err := readFile(path)
		if err != nil {
			l.fault(s, fmt.Errorf("%s: %w", path, err))
			continue
		}
		l.apply(layer)
	}
}

// included returns the files that a pattern matches. A relative pattern is tried in the including file's directory and
// then, as in Redis, in the working directory.
func included(dir, pattern string) ([]string, error) {
	candidates := []string{pattern}
	if !filepath.IsAbs(pattern) {
		candidates = []string{filepath.Join(dir, pattern), pattern}
	}
	for _, candidate := range candidates {
		if found, err := filepath.Glob(candidate); err != nil || len(found) > 0 {
			return found, err
		}
		if _, err := os.Stat(candidate); err == nil { // a name with a bracket in it
			return []string{candidate}, nil
		}
	}
	if strings.ContainsAny(pattern, "*?[") {
		return nil, nil
	}
	return candidates[:1], nil
}

// finish checks the configuration as a whole.
func (l *loader) finish() {
	l.readUsers()
	// Invalid single values were already reported and are not in the configuration.
	l.faults = append(l.faults, l.config.faults()...)
	if len(l.faults) == 0 {
		if fault := l.config.checkForeign(); fault != nil {
			l.faults = append(l.faults, fault)
		}
	}
	l.warn()
}

func (l *loader) fault(s statement, err error) {
	if s.commented() {
		err = errComment
	}
	l.faults = append(l.faults, &Fault{Where: s.where, Directive: s.name, Err: err})
}
