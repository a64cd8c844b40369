package eval

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// Function libraries are cluster-wide: each is an entry in the shared metadata register whose value is its source.
// After a change, a node recompiles them on first use.

// libraries holds a node's function libraries.
type libraries struct {
	version atomic.Uint64 // counts the changes of the register
	loaded  atomic.Pointer[loadedLibraries]
	// replaced holds the names of changed entries. Their libraries are reloaded even if the source is the same.
	replaced sync.Map

	loading sync.Mutex // held while replacing loaded
	// changing is held while this node checks and changes the entries, which waits for the other nodes.
	changing sync.Mutex
	repeats  repeats
}

// loadedLibraries is an immutable snapshot of the compiled libraries.
type loadedLibraries struct {
	version   uint64
	byName    map[string]*script.Library
	functions map[string]function
	folded    map[string]function // functions by lower-case name
}

type function struct {
	script.Function
	library *script.Library
}

// loadTimeout limits how long a library's code may take to register its functions. One that the cluster has accepted
// gets reloadTimeout, because this node may be slower or paused, and would lack it until the next change.
const loadTimeout, reloadTimeout = 500 * time.Millisecond, time.Minute

// loadLibrary compiles a library.
func (s *scripts) loadLibrary(code string, host script.Host, timeout time.Duration) (*script.Library, error) {
	run := s.engine.Start()
	defer run.Close()
	timer := time.AfterFunc(timeout, func() { run.Stop("FUNCTION LOAD timeout") })
	defer timer.Stop()
	return run.Load(code, host)
}

// current returns the cluster's libraries. Concurrent loads on two nodes can yield two functions with the same name;
// the one whose library's name sorts first wins.
func (s *scripts) current(host script.Host) *loadedLibraries {
	version := s.version.Load()
	if l := s.loaded.Load(); l.version >= version {
		return l
	}
	s.loading.Lock()
	defer s.loading.Unlock()
	if old := s.loaded.Load(); old.version < version {
		s.loaded.Store(s.reload(old, host))
	}
	return s.loaded.Load()
}

// reload returns the libraries in the register, and compiles those that have changed. loading must be held.
func (s *scripts) reload(old *loadedLibraries, host script.Host) *loadedLibraries {
	next := &loadedLibraries{
		version: s.version.Load(),
		byName:  map[string]*script.Library{}, functions: map[string]function{}, folded: map[string]function{},
	}
	for _, setting := range s.shared.List(FunctionPrefix) {
		l := old.byName[setting.Name[len(FunctionPrefix):]]
		_, replaced := s.replaced.LoadAndDelete(setting.Name)
		if l == nil || replaced || l.Code != string(setting.Value) {
			var err error
			l, err = s.loadLibrary(string(setting.Value), host, reloadTimeout)
			if err != nil {
				s.logger.Error("failed to load a function library; its functions are unavailable on this node",
					"setting", setting.Name, "error", err)
				continue
			}
		}
		next.add(l)
	}
	return next
}

func (l *loadedLibraries) add(library *script.Library) {
	l.byName[library.Name] = library
	for _, f := range library.Functions {
		if _, ok := l.functions[f.Name]; !ok {
			l.functions[f.Name] = function{f, library}
		}
		if _, ok := l.folded[strings.ToLower(f.Name)]; !ok {
			l.folded[strings.ToLower(f.Name)] = function{f, library}
		}
	}
}

// function looks up a function case-insensitively, preferring an exact match.
func (l *loadedLibraries) function(name []byte) (f function, ok bool) {
	f, ok = l.functions[string(name)]
	if !ok {
		f, ok = l.folded[strings.ToLower(string(name))]
	}
	return f, ok
}

// checkConflicts returns an error if adding others, each replacing the library of the same name, would leave two
// libraries with a function of the same name.
func (l *loadedLibraries) checkConflicts(others []*script.Library) error {
	byName := map[string]*script.Library{}
	maps.Copy(byName, l.byName)
	for _, o := range others {
		byName[o.Name] = o
	}
	owner := map[string]*script.Library{}
	for _, library := range byName {
		if slices.Contains(others, library) {
			continue
		}
		for _, f := range library.Functions {
			owner[strings.ToLower(f.Name)] = library
		}
	}
	for _, library := range others {
		for _, f := range library.Functions {
			name := strings.ToLower(f.Name)
			if o := owner[name]; o != nil && o.Name != library.Name {
				return errors.New("ERR Function " + f.Name + " already exists")
			}
			owner[name] = library
		}
	}
	return nil
}

// names returns the library names, sorted.
func (l *loadedLibraries) names() []string { return slices.Sorted(maps.Keys(l.byName)) }

// addLibraries adds libraries on all nodes if validate accepts them. With flush, all other libraries are removed in the
// same update.
func (s *scripts) addLibraries(
	r *command.Request, codes []string, flush bool,
	validate func(known *loadedLibraries, fresh []*script.Library) error,
) ([]*script.Library, error) {
	if !r.Queued && r.Handler.MemoryFull() {
		return nil, command.ReplyError(command.ErrOutOfMemory)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	host := &scriptHost{r: r}
	known := s.current(host)
	if flush {
		known = &loadedLibraries{}
	}
	var libraries []*script.Library
	var changes []metadata.Change
	var names []string
	for _, code := range codes {
		l, err := s.loadLibrary(code, host, loadTimeout)
		if err != nil {
			return nil, err
		}
		libraries, names = append(libraries, l), append(names, l.Name)
		changes = append(changes, metadata.Change{Name: FunctionPrefix + l.Name, Value: []byte(code)})
	}
	if !flush && s.repeats.consumeAll(r, libraries) {
		return libraries, nil
	}
	if err := validate(known, libraries); err != nil {
		return nil, err
	}
	if flush {
		defer s.repeats.discardOwn()
		return libraries, s.shared.Replace(FunctionPrefix, changes...)
	}
	defer s.repeats.discardOwn(names...)
	return libraries, s.shared.Apply(changes...)
}

// FCALL function numkeys [key ...] [arg ...]
func callFunction(r *command.Request) {
	f, ok := Of(r.Handler).scripts.current(&scriptHost{r: r}).function(r.Args[1])
	if !ok {
		r.Fail("ERR Function not found")
		return
	}
	keys, args, ok := scriptArgs(r, "ERR Bad number of keys provided")
	if !ok {
		return
	}
	runScript(r, f.Name, f.library, f.Flags, keys, args, func(run *script.Run, c *script.Call, b []byte) []byte {
		return run.Function(f.library, f.Name, c, b)
	})
}
