package eval

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidwall/btree/v2"

	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp/script"
)

// libraryIndex holds compiled libraries, and finds their functions. It is immutable once published.
//
// Concurrent loads on two nodes can yield two functions with the same name. The one whose library's name sorts first
// wins.
type libraryIndex struct {
	version   uint64 // see libraries.version
	byName    *btree.Map[string, *script.Library]
	folded    *btree.Map[string, []function] // by lower-case name; each list is in the order of the libraries' names
	functions int
	codeBytes int64
}

type function struct {
	script.Function
	library *script.Library
}

func newLibraryIndex() *libraryIndex {
	return &libraryIndex{byName: btree.NewMap[string, *script.Library](), folded: btree.NewMap[string, []function]()}
}

// clone takes constant time. x must not be cloned concurrently.
func (x *libraryIndex) clone() *libraryIndex {
	out := *x
	out.byName, out.folded = x.byName.Clone(), x.folded.Clone()
	return &out
}

// add adds a library whose name is not in use.
func (x *libraryIndex) add(l *script.Library) {
	x.byName.Set(l.Name, l)
	x.functions, x.codeBytes = x.functions+len(l.Functions), x.codeBytes+int64(len(l.Code))
	for _, f := range l.Functions {
		name := strings.ToLower(f.Name)
		all := append(slices.Clip(x.folded.Get(name)), function{f, l})
		slices.SortStableFunc(all, func(a, b function) int { return strings.Compare(a.library.Name, b.library.Name) })
		x.folded.Set(name, all)
	}
}

// remove removes a library, if it exists.
func (x *libraryIndex) remove(library string) {
	l, ok := x.byName.Delete(library)
	if !ok {
		return
	}
	x.functions, x.codeBytes = x.functions-len(l.Functions), x.codeBytes-int64(len(l.Code))
	for _, f := range l.Functions {
		name := strings.ToLower(f.Name)
		rest := slices.DeleteFunc(slices.Clone(x.folded.Get(name)), func(f function) bool { return f.library == l })
		if len(rest) == 0 {
			x.folded.Delete(name)
		} else {
			x.folded.Set(name, rest)
		}
	}
}

// function looks up a function case-insensitively, preferring an exact match.
func (x *libraryIndex) function(name []byte) (f function, ok bool) {
	all := x.folded.Get(strings.ToLower(mem.AsString(name)))
	if len(all) == 0 {
		return f, false
	}
	exact := slices.IndexFunc(all, func(f function) bool { return f.Name == string(name) })
	return all[max(exact, 0)], true
}

// checkConflicts returns an error if adding others, each replacing the library of the same name, would leave two
// libraries with a function of the same name.
func (x *libraryIndex) checkConflicts(others []*script.Library) error {
	replaced := map[string]bool{}
	for _, l := range others {
		replaced[l.Name] = true
	}
	stays := func(f function) bool { return !replaced[f.library.Name] }
	owners := map[string]string{} // of the functions in others
	for _, l := range others {
		for _, f := range l.Functions {
			name := strings.ToLower(f.Name)
			if owner, ok := owners[name]; (ok && owner != l.Name) || slices.ContainsFunc(x.folded.Get(name), stays) {
				return errors.New("ERR Function " + f.Name + " already exists")
			}
			owners[name] = l.Name
		}
	}
	return nil
}
