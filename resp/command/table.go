package command

import (
	"slices"
	"strings"
)

// maxName is the maximum length of a Spec's name.
const maxName = 32

// Table is the command table. It is immutable.
type Table struct {
	Specs  []Spec // sorted by name
	ByName map[string]*Spec
	All    []*Spec // including subcommands, by ID

	short *shortNames // a cache of ByName
}

func NewTable(specs []Spec) *Table {
	t := &Table{Specs: specs}
	slices.SortFunc(t.Specs, func(a, b Spec) int { return strings.Compare(a.Name, b.Name) })
	t.ByName = t.index(t.Specs, nil)
	t.short = newShortNames(t.ByName)
	return t
}

// index fills in the derived fields of specs, and maps their names.
func (t *Table) index(specs []Spec, parent *Spec) map[string]*Spec {
	names := make(map[string]*Spec, len(specs))
	for i := range specs {
		s := &specs[i]
		s.ID, s.Parent, s.fullName = len(t.All), parent, s.Name
		if parent != nil {
			s.fullName = parent.Name + "|" + s.Name
		}
		s.oneKey = s.FirstKey == 1 && s.LastKey == 1 && s.KeyStep <= 1 && s.NumKeys == 0 && s.Keyword == ""
		s.inPlace = (s.Flags&Fast != 0 || s.InPlace) && s.FirstKey == 1 && s.Run != nil && s.NeedsMayWait == nil
		s.Category = implied(s.Flags, s.Category)
		if names[s.Name] != nil {
			panic("command: two specs for " + s.fullName)
		}
		names[s.Name] = s
		t.All = append(t.All, s)
		if len(s.Subcommands) > 0 {
			slices.SortFunc(s.Subcommands, func(a, b Spec) int { return strings.Compare(a.Name, b.Name) })
			s.children = t.index(s.Subcommands, s)
		}
	}
	return names
}

// Lookup finds a command by its full name, such as "get" or "client|id", in any case.
func (t *Table) Lookup(name string) (*Spec, bool) {
	container, sub, nested := strings.Cut(strings.ToLower(name), "|")
	s, ok := t.ByName[container]
	if ok && nested {
		s, ok = s.children[sub]
	}
	return s, ok
}

// Find returns the Spec for args, or nil for an unknown command or subcommand.
func (t *Table) Find(args [][]byte) *Spec {
	s := t.short.find(args[0])
	if s == nil {
		s = lookupFold(t.ByName, args[0])
	}
	if s == nil || s.children == nil || len(args) < 2 {
		return s
	}
	if child := lookupFold(s.children, args[1]); child != nil || s.Usage == "" {
		return child
	}
	return s // the container takes arguments of its own
}

// lookupFold looks a name up whatever its case, without allocating.
func lookupFold(names map[string]*Spec, name []byte) *Spec {
	if len(name) > maxName {
		return lookupLong(names, name)
	}
	var lower [maxName]byte
	for i, c := range name {
		lower[i] = lowerCase(c)
	}
	return names[string(lower[:len(name)])]
}

// lookupLong looks up a name that only a rename can have made.
func lookupLong(names map[string]*Spec, name []byte) *Spec {
	if len(name) > MaxRenamed {
		return nil
	}
	return names[strings.ToLower(string(name))]
}

func lowerCase(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c
}
