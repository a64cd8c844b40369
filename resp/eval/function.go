package eval

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/script"
)

// Function libraries are cluster-wide: each is an entry in the shared metadata register whose value is its source.
// After a change, a node compiles the changed ones when it next needs any.

// libraries holds a node's function libraries.
type libraries struct {
	version atomic.Uint64 // counts the changes of the register
	loaded  atomic.Pointer[libraryIndex]

	noting  sync.Mutex                 // guards changed, and writes of version
	changed map[string]metadata.Change // the latest change of each entry that loaded lacks

	loading sync.Mutex                 // held while replacing loaded; guards pending
	pending map[string]metadata.Change // those being applied; one that fails to compile stays for the next reload
	// changing is held while this node checks and changes the entries, which waits for the other nodes.
	changing sync.Mutex
	repeats  repeats
}

// noteChanges receives the changes of the register. A library is reloaded even if its source is the same.
func (l *libraries) noteChanges(changes []metadata.Change) {
	l.noting.Lock()
	defer l.noting.Unlock()
	if l.changed == nil {
		l.changed = map[string]metadata.Change{}
	}
	for _, c := range changes {
		l.changed[c.Name] = c
	}
	l.version.Add(1)
}

// takeChanges returns the changes since its last call, and the version that they lead to.
func (l *libraries) takeChanges() (changes map[string]metadata.Change, version uint64) {
	l.noting.Lock()
	defer l.noting.Unlock()
	changes, l.changed = l.changed, nil
	return changes, l.version.Load()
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

// current returns the cluster's libraries.
func (s *scripts) current(host script.Host) *libraryIndex {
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

// reload returns old with the changes since. loading must be held.
func (s *scripts) reload(old *libraryIndex, host script.Host) *libraryIndex {
	changes, version := s.takeChanges()
	maps.Copy(s.pending, changes)
	next := old.clone()
	next.version = version
	for name, c := range s.pending {
		next.remove(name[len(FunctionPrefix):])
		if !c.Deleted {
			l, err := s.loadLibrary(string(c.Value), host, reloadTimeout)
			if err != nil {
				s.logger.Error("failed to load a function library; its functions are unavailable on this node",
					"setting", name, "error", err)
				continue
			}
			next.add(l)
		}
		delete(s.pending, name)
	}
	return next
}

// addLibraries adds libraries on all nodes if validate accepts them. With flush, all other libraries are removed in the
// same update.
func (s *scripts) addLibraries(
	r *command.Request, codes []string, flush bool,
	validate func(known *libraryIndex, fresh []*script.Library) error,
) ([]*script.Library, error) {
	if !r.Queued && r.Handler.MemoryFull() {
		return nil, command.ReplyError(command.ErrOutOfMemory)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	host := &scriptHost{r: r}
	known := s.current(host)
	if flush {
		known = newLibraryIndex()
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
