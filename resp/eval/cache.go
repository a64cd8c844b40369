package eval

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/resp/command"
	"github.com/kindredkv/kindred/resp/frontend"
	"github.com/kindredkv/kindred/resp/script"
	"github.com/kindredkv/kindred/resp/transaction"
)

// Scripts belong to the cluster: a script that SCRIPT LOAD brought, or that EVAL has run twice, is a setting that all
// nodes share. Each node keeps compiled what it runs.
const (
	scriptPrefix   = "script/"
	functionPrefix = "function/"
)

// maxScripts and maxScriptBytes bound the compiled scripts of a node. What is let go of is compiled again when it is
// needed, if all nodes know it.
const (
	maxScripts     = 10_000
	maxScriptBytes = 64 << 20
)

// scripts are the scripts and functions that a node knows, and those that run.
type scripts struct {
	engine *script.Engine
	shared *metadata.Register
	logger *slog.Logger

	mu     sync.RWMutex              // guards the fields below
	byText map[string]*knownScript   // what EVAL brought
	bySHA  map[string]*script.Script // all
	bytes  int                       // of their texts

	telling sync.Mutex    // held while this node tells others of a script, or to forget all
	sharing atomic.Bool   // a script that EVAL brought is on its way to them
	flushes atomic.Uint64 // counts how often all were forgotten

	libraries
	running runningScripts
}

// knownScript is a script that EVAL has run.
type knownScript struct {
	*script.Script
	again atomic.Bool // more than once
}

func (s *scripts) init(h *command.Handler) {
	s.engine, s.logger = script.NewEngine(transaction.ScriptMemory), h.Logger
	s.running.now, s.running.bound = h.Now, func() time.Duration { return h.Settings().BusyReplyThreshold }
	s.forget()
	s.loaded.Store(&loadedLibraries{})
}

// share has the scripts and functions be those of a register from now on.
func (s *scripts) share(r *metadata.Register) {
	s.shared = r
	r.Subscribe(scriptPrefix, func(changes []metadata.Change) {
		for _, c := range changes {
			if c.Deleted || c.Name == scriptPrefix {
				s.forget()
				return
			}
		}
	})
	r.Subscribe(functionPrefix, func(changes []metadata.Change) {
		for _, c := range changes {
			s.replaced.Store(c.Name, true)
		}
		s.stale.Store(true)
	})
}

// forget lets go of all compiled scripts.
func (s *scripts) forget() {
	s.flushes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byText, s.bySHA, s.bytes = map[string]*knownScript{}, map[string]*script.Script{}, 0
}

// keep keeps a compiled script. The lock is held.
func (s *scripts) keep(c *script.Script) {
	if s.bySHA[c.SHA] != nil {
		return
	}
	for sha, old := range s.bySHA {
		if len(s.bySHA) < maxScripts && s.bytes+len(c.Text) <= maxScriptBytes {
			break
		}
		delete(s.bySHA, sha)
		delete(s.byText, old.Text)
		s.bytes -= len(old.Text)
	}
	s.bySHA[c.SHA] = c
	s.bytes += len(c.Text)
}

// keepUnlessFlushed keeps a script unless all were forgotten since flushes had that value.
func (s *scripts) keepUnlessFlushed(c *script.Script, flushes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flushes.Load() == flushes {
		s.keep(c)
	}
}

// compile returns the script of a text.
func (s *scripts) compile(text []byte) (*script.Script, error) {
	s.mu.RLock()
	known := s.byText[string(text)]
	s.mu.RUnlock()
	if known != nil {
		if !known.again.Load() {
			s.spread(known)
		}
		return known.Script, nil
	}
	c, err := script.Compile(string(text))
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep(c)
	s.byText[c.Text] = &knownScript{Script: c}
	return c, nil
}

// spread tells all nodes of a script, beside the caller. One at a time is: the next time will do.
func (s *scripts) spread(known *knownScript) {
	if !s.sharing.CompareAndSwap(false, true) {
		return
	}
	known.again.Store(true)
	flushes := s.flushes.Load()
	go func() {
		defer s.sharing.Store(false)
		s.telling.Lock()
		defer s.telling.Unlock()
		if _, ok := s.shared.Get(scriptPrefix + known.SHA); ok || s.flushes.Load() != flushes {
			return
		}
		if err := s.shared.Set(scriptPrefix+known.SHA, []byte(known.Text)); err != nil {
			s.logger.Warn("other nodes were not told of a script", "sha", known.SHA, "error", err)
		}
	}()
}

// find returns the script of a hash, nil when it is neither cached nor shared.
func (s *scripts) find(sha []byte) *script.Script {
	if len(sha) != shaLength {
		return nil
	}
	s.mu.RLock()
	c := s.bySHA[string(sha)]
	s.mu.RUnlock()
	if c != nil {
		return c
	}
	name := string(bytes.ToLower(sha))
	s.mu.RLock()
	c = s.bySHA[name]
	s.mu.RUnlock()
	if c != nil {
		return c
	}
	text, ok := s.shared.Get(scriptPrefix + name)
	if !ok {
		return nil
	}
	c, err := script.Compile(string(text))
	if err != nil {
		s.logger.Error("a script of another node was not understood", "sha", name, "error", err)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep(c)
	return c
}

var errNotShared = errors.New("ERR the script could not be given to all nodes")

// load compiles a script and gives it to all nodes.
func (s *scripts) load(text string) (*script.Script, error) {
	c, err := script.Compile(text)
	if err != nil {
		return nil, err
	}
	if _, ok := s.shared.Get(scriptPrefix + c.SHA); !ok {
		if err := s.shared.Set(scriptPrefix+c.SHA, []byte(text)); err != nil {
			s.logger.Error("a script was not kept", "error", err)
			return nil, errNotShared
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep(c)
	return c, nil
}

// flush has all nodes forget all scripts. The setting that is left tells nodes that have only run some.
func (s *scripts) flush() error {
	s.telling.Lock()
	defer s.telling.Unlock()
	before, _ := s.shared.Get(scriptPrefix)
	mark := strings.Repeat("x", len(before)%8+1) // another value than before
	err := s.shared.Replace(scriptPrefix, metadata.Change{Name: scriptPrefix, Value: []byte(mark)})
	s.forget()
	return err
}

// libraries are those of the cluster, for a caller without a request.
func (h *Scripts) libraries() *loadedLibraries {
	return h.scripts.known(&scriptHost{
		r: &command.Request{Ctx: context.Background(), Handler: h.Handler, Session: &frontend.Session{}},
	})
}

// ScriptStats is what a node has of scripts and functions.
type ScriptStats struct {
	Scripts, Libraries, Functions int
	// ScriptBytes and FunctionBytes are about what their texts take in memory.
	ScriptBytes, FunctionBytes int64
}

// scriptOverhead is about what is kept of a script or function besides its text.
const scriptOverhead = 200

// ScriptStats tells of the scripts that EVALSHA finds at this node, and of the functions of the cluster.
func (h *Scripts) ScriptStats() (out ScriptStats) {
	s := &h.scripts
	shared := s.shared.List(scriptPrefix)
	s.mu.RLock()
	out.Scripts, out.ScriptBytes = len(s.bySHA), int64(s.bytes)
	for _, setting := range shared {
		if sha := setting.Name[len(scriptPrefix):]; sha != "" && s.bySHA[sha] == nil {
			out.Scripts++
			out.ScriptBytes += int64(len(setting.Value))
		}
	}
	s.mu.RUnlock()
	known := h.libraries()
	out.Libraries, out.Functions = len(known.byName), len(known.functions)
	for _, l := range known.byName {
		out.FunctionBytes += int64(len(l.Code))
	}
	out.ScriptBytes += scriptOverhead * int64(out.Scripts)
	out.FunctionBytes += scriptOverhead * int64(out.Functions+out.Libraries)
	return out
}

// DeclaresNoWrites reports whether the script or function that a command names has the flag no-writes.
func (h *Scripts) DeclaresNoWrites(spec *command.Spec, name []byte) bool {
	var flags script.Flags
	switch scripts := &h.scripts; spec.Name {
	case "eval":
		if s, err := script.Compile(string(name)); err == nil {
			flags = s.Flags
		}
	case "evalsha":
		if s := scripts.find(name); s != nil {
			flags = s.Flags
		}
	case "fcall":
		if f, ok := h.libraries().functions[string(name)]; ok {
			flags = f.Flags
		}
	}
	return flags&script.NoWrites != 0
}

// Flags are the flags of what EVAL, EVALSHA or FCALL would run. An unknown script has script.Undeclared.
func (h *Scripts) Flags(spec *command.Spec, name []byte) script.Flags {
	switch {
	case strings.HasPrefix(spec.Name, "fcall"):
		if f, ok := h.libraries().function(name); ok {
			return f.Flags
		}
	case strings.HasPrefix(spec.Name, "evalsha"):
		if s := h.scripts.find(name); s != nil {
			return s.Flags
		}
	default:
		return script.FlagsOf(name)
	}
	return script.Undeclared
}

// Libraries is the code of each library of functions, by its name. The code must not be changed.
func (h *Scripts) Libraries() (codes map[string][]byte) {
	for _, setting := range h.scripts.shared.List(functionPrefix) {
		if codes == nil {
			codes = map[string][]byte{}
		}
		codes[setting.Name[len(functionPrefix):]] = setting.Value
	}
	return codes
}
