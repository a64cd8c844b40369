package config

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/internal/glob"
)

// Live is the configuration of a running node. All methods are safe for concurrent use.
type Live struct {
	snapshot atomic.Pointer[Config]
	file     string // absolute; empty: none

	mu          sync.Mutex // guards subscribers and guard; serializes changes and their notifications
	subscribers []*func(Change)
	guard       func(Change) *Fault

	rewriting sync.Mutex // serializes rewrites of file; held across I/O, and by nothing else
}

// Change describes a configuration change to subscribers.
type Change struct {
	// Config is the new snapshot.
	Config *Config
	// Names are the canonical names of the directives whose value changed, at least one, sorted.
	Names []string
}

// NewLive starts from a valid configuration. file is where Rewrite writes, empty for none.
func NewLive(c Config, file string) *Live {
	l := &Live{file: file}
	l.snapshot.Store(c.clone())
	return l
}

// Config returns the current snapshot, which never changes and must not be written to. It costs an atomic load.
func (l *Live) Config() *Config { return l.snapshot.Load() }

// File is the absolute path that Rewrite writes to; empty: none.
func (l *Live) File() string { return l.file }

// Subscribe registers notify to be called after every change, in order and one at a time. notify must be quick and must
// not call Set, Subscribe or cancel. It is not called after cancel returns.
func (l *Live) Subscribe(notify func(Change)) (cancel func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := &notify
	l.subscribers = append(l.subscribers, entry)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.subscribers = slices.DeleteFunc(l.subscribers, func(other *func(Change)) bool { return other == entry })
	}
}

// Guard registers check to be called before Set changes anything. It gets the proposed configuration and the sorted
// names of all given directives, including unchanged ones. If it returns a Fault, Set fails and changes nothing. The
// restrictions on Subscribe's notify apply to check too.
func (l *Live) Guard(check func(Change) *Fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guard = check
}

// Get implements CONFIG GET. It returns alternating names and values of the directives that match any pattern, sorted
// and without duplicates. A name without wildcards keeps the caller's spelling. Unknown names are omitted.
func (l *Live) Get(patterns ...string) []string {
	c := l.Config()
	found := make(map[string]*Directive)
	for _, pattern := range patterns {
		if !glob.HasMeta(pattern) {
			if d, ok := lookup(pattern); ok {
				found[pattern] = d
			}
			continue
		}
		for _, name := range sortedNames {
			if glob.MatchFold(pattern, name) {
				found[name] = byName[name]
			}
		}
	}
	names := make([]string, 0, len(found))
	for name := range found {
		names = append(names, name)
	}
	slices.Sort(names)
	pairs := make([]string, 0, 2*len(names))
	for _, name := range names {
		value := ""
		if d := found[name]; !d.hidden {
			value = d.text(c)
		}
		pairs = append(pairs, name, value)
	}
	return pairs
}

// Set implements CONFIG SET. It atomically changes the directives given as alternating names and values. The text of an
// error is the complete Redis error reply.
func (l *Live) Set(pairs ...string) error {
	if len(pairs) == 0 || len(pairs)%2 != 0 {
		return ErrSyntax
	}
	given, err := settable(pairs)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	current := l.Config()
	next := current.clone()
	for i, d := range given {
		if err := d.set(next, d.words(pairs[2*i+1])); err != nil {
			return setFailed(d.Name, err.Error())
		}
		if d.caveat != "" && d.text(next) != d.Default {
			return setFailed(d.Name, "it has no effect: "+d.caveat)
		}
	}
	if faults := next.faults(); len(faults) > 0 {
		name, reason := blame(faults, given)
		return setFailed(name, reason)
	}
	if slices.ContainsFunc(given, func(d *Directive) bool { return d.Name == "maxmemory-policy" }) &&
		next.evictsNothing() {
		return setFailed("maxmemory-policy", errNoEviction.Error())
	}
	if l.guard != nil {
		if fault := l.guard(Change{Config: next, Names: namesOf(given)}); fault != nil {
			return setFailed(blame([]*Fault{fault}, given))
		}
	}
	l.publish(current, next, given)
	return nil
}

func namesOf(directives []*Directive) (names []string) {
	for _, d := range directives {
		names = append(names, d.Name)
	}
	slices.Sort(names)
	return names
}

// settable looks up the directives named in pairs. As in Redis, it reports only the first error.
func settable(pairs []string) ([]*Directive, error) {
	var given []*Directive
	for i := 0; i < len(pairs); i += 2 {
		name := pairs[i]
		d, ok := lookup(name)
		switch {
		case !ok:
			return nil, fmt.Errorf("ERR Unknown option or number of arguments for CONFIG SET - '%s'", printable(name))
		case !d.Mutable:
			return nil, setFailed(name, "can't set immutable config")
		case slices.Contains(given, d):
			return nil, setFailed(name, "duplicate parameter")
		}
		given = append(given, d)
	}
	return given, nil
}

// blame picks the error to report and the directive to name, preferring a directive that was given.
func blame(faults []*Fault, given []*Directive) (name, reason string) {
	for _, f := range faults {
		if slices.ContainsFunc(given, func(d *Directive) bool { return d.Name == f.Directive }) {
			return f.Directive, f.Err.Error()
		}
	}
	return given[0].Name, faults[0].Directive + ": " + faults[0].Err.Error()
}

func setFailed(name, reason string) error {
	return fmt.Errorf("ERR CONFIG SET failed (possibly related to argument '%s') - %s", name, reason)
}

// printable truncates and sanitizes client input for a one-line error.
func printable(name string) string {
	if len(name) > 128 {
		name = name[:128]
	}
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, name)
}

// publish makes next current and notifies the subscribers, unless nothing has changed. l.mu must be held.
func (l *Live) publish(current, next *Config, given []*Directive) {
	change := Change{Config: next}
	for _, d := range given {
		if d.text(current) != d.text(next) {
			change.Names = append(change.Names, d.Name)
		}
	}
	if len(change.Names) == 0 {
		return
	}
	l.snapshot.Store(next)
	slices.Sort(change.Names)
	for _, notify := range l.subscribers {
		(*notify)(change)
	}
}
