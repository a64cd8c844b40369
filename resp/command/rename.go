package command

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// MaxRenamed limits the length of a command's new name. It is long enough for the hashes that operators use.
const MaxRenamed = 256

// Errors of Table.Renamed.
var (
	// ErrNoCommand is returned for a command that the table does not have.
	ErrNoCommand = errors.New("there is no command of that name")
	// ErrNameTaken is returned for a new name that another command has.
	ErrNameTaken = errors.New("another command has that name already")
	// ErrLongName is returned for a new name that is too long.
	ErrLongName = errors.New("the new name is too long")
)

// Rename exposes the command From to clients as To. An empty To disables the command.
type Rename struct{ From, To string }

// Renamed returns the table as clients see it after a rename. Its Specs keep their canonical names: listings and
// statistics show those, as in Redis, and nodes use them with each other.
func (t *Table) Renamed(r Rename) (*Table, error) {
	from, to := strings.ToLower(r.From), strings.ToLower(r.To)
	spec := t.ByName[from]
	if spec == nil {
		return nil, ErrNoCommand
	}
	names := maps.Clone(t.ByName)
	delete(names, from)
	switch {
	case to == "":
	case len(to) > MaxRenamed:
		return nil, ErrLongName
	case names[to] != nil:
		return nil, ErrNameTaken
	default:
		names[to] = spec
	}
	next := &Table{Specs: t.Specs, ByName: names, All: t.All, short: newShortNames(names)}
	if to == "" {
		next.Specs = slices.DeleteFunc(slices.Clone(t.Specs), func(s Spec) bool { return s.Name == spec.Name })
		next.All = slices.DeleteFunc(slices.Clone(t.All), func(s *Spec) bool { return s == spec || s.Parent == spec })
	}
	return next, nil
}

// public returns the table after all renames, which must be valid. It lacks the commands that are NodesOnly and, if
// there are any renames, the internal commands that run others by their canonical names.
func (t *Table) public(renames []Rename) *Table {
	for _, r := range renames {
		next, err := t.Renamed(r)
		if err != nil {
			panic("command: renames are to be checked by Table.Renamed: " + r.From + ": " + err.Error())
		}
		t = next
	}
	for name, spec := range t.ByName {
		if spec.NodesOnly || (spec.RunsOthers && len(renames) > 0) {
			t, _ = t.Renamed(Rename{From: name}) // the name exists
		}
	}
	return t
}

// enabledIn returns the table without the commands that public lacks under any name.
func (t *Table) enabledIn(public *Table) *Table {
	for name, spec := range t.ByName {
		if !slices.Contains(public.All, spec) {
			t, _ = t.Renamed(Rename{From: name}) // the name exists
		}
	}
	return t
}

// Canonicalize replaces a renamed command's name in args with its canonical one, which all later stages and other nodes
// expect.
func (h *Handler) Canonicalize(spec *Spec, args [][]byte) {
	if h.renames == nil {
		return
	}
	if spec.Parent != nil {
		spec = spec.Parent
	}
	if !EqualFold(args[0], spec.Name) {
		args[0] = []byte(spec.Name)
	}
}
