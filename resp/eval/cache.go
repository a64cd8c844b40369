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

// Scripts are cluster-wide: a script loaded by SCRIPT LOAD, or run twice by EVAL, is stored in the metadata register
// that all nodes share. Each node caches the compiled form of the scripts it runs.
const (
	scriptPrefix = "script/"
	// FunctionPrefix begins the names of libraries.
	FunctionPrefix = "function/"
)

// maxScripts and maxScriptBytes limit a node's cache of compiled scripts. An evicted script is recompiled on demand if
// it is in the shared register.
const (
	maxScripts     = 10_000
	maxScriptBytes = 64 << 20
)

// EVAL shares no script while the register has this many scripts or bytes. Entries stay until SCRIPT FLUSH, and some
// applications keep generating new scripts.
const (
	maxSharedScripts     = 1000
	maxSharedScriptBytes = 4 << 20
)

// scripts holds a node's cached scripts, its function libraries and the running scripts.
type scripts struct {
	engine *script.Engine
	shared *metadata.Register
	logger *slog.Logger

	mu     sync.RWMutex              // guards the fields below
	byText map[string]*evalScript    // scripts received by EVAL
	bySHA  map[string]*script.Script // all cached scripts
	bytes  int                       // total size of their source

	publishMu  sync.Mutex    // held while this node publishes a script or a flush
	publishing atomic.Bool   // a script received by EVAL is being published
	flushes    atomic.Uint64 // number of times the cache was cleared

	libraries
	running runningScripts
}

// evalScript is a script that EVAL has run.
type evalScript struct {
	*script.Script
	repeated atomic.Bool // run more than once, so publishing has started
}

func (s *scripts) init(h *command.Handler) {
	s.engine, s.logger = script.NewEngine(transaction.ScriptMemory), h.Logger
	s.running.now, s.running.lockLimit = h.Now, func() time.Duration { return h.Settings().BusyReplyThreshold }
	s.clearCache()
	s.loaded.Store(newLibraryIndex())
	s.pending = map[string]metadata.Change{}
}

// share makes r the register that stores scripts and functions.
func (s *scripts) share(r *metadata.Register) {
	s.shared = r
	r.Subscribe(scriptPrefix, func(changes []metadata.Change) {
		for _, c := range changes {
			if c.Deleted || c.Name == scriptPrefix {
				s.clearCache()
				return
			}
		}
	})
	r.Subscribe(FunctionPrefix, s.noteChanges)
}

// clearCache drops all compiled scripts.
func (s *scripts) clearCache() {
	s.flushes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byText, s.bySHA, s.bytes = map[string]*evalScript{}, map[string]*script.Script{}, 0
}

// insert caches a compiled script, evicting others if needed. mu must be held.
func (s *scripts) insert(c *script.Script) {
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

// insertUnlessFlushed caches a script unless the cache was cleared since s.flushes had the given value.
func (s *scripts) insertUnlessFlushed(c *script.Script, flushes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flushes.Load() == flushes {
		s.insert(c)
	}
}

func (s *scripts) withText(text []byte) *evalScript {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byText[string(text)]
}

// repeated returns the script for a source text and shares it, or nil unless EVAL has run it before.
func (s *scripts) repeated(text []byte) *script.Script {
	known := s.withText(text)
	if known == nil {
		return nil
	}
	if !known.repeated.Load() {
		s.publish(known)
	}
	return known.Script
}

// compile returns the compiled script for a source text, from the cache if possible.
func (s *scripts) compile(text []byte) (*script.Script, error) {
	if known := s.repeated(text); known != nil {
		return known, nil
	}
	c, err := script.Compile(string(text))
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.insert(c)
	s.byText[c.Text] = &evalScript{Script: c}
	return c, nil
}

// publish shares a script with all nodes in the background. Only one script is published at a time; one that is skipped
// is published on a later run.
func (s *scripts) publish(known *evalScript) {
	if !s.publishing.CompareAndSwap(false, true) {
		return
	}
	known.repeated.Store(true)
	flushes := s.flushes.Load()
	go func() {
		defer s.publishing.Store(false)
		s.publishMu.Lock()
		defer s.publishMu.Unlock()
		if _, ok := s.shared.Get(scriptPrefix + known.SHA); ok || s.flushes.Load() != flushes || s.sharingFull() {
			return
		}
		if err := s.shared.Set(scriptPrefix+known.SHA, []byte(known.Text)); err != nil {
			s.logger.Warn("failed to share a script with other nodes", "sha", known.SHA, "error", err)
		}
	}()
}

func (s *scripts) sharingFull() bool {
	count, size := 0, 0
	for setting := range s.shared.All(scriptPrefix) {
		count, size = count+1, size+len(setting.Value)
		if count >= maxSharedScripts || size >= maxSharedScriptBytes {
			return true
		}
	}
	return false
}

// find returns the script with the given SHA1, or nil if it is neither cached nor shared.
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
	flushes := s.flushes.Load()
	text, ok := s.shared.Get(scriptPrefix + name)
	if !ok {
		return nil
	}
	c, err := script.Compile(string(text))
	if err != nil {
		s.logger.Error("failed to compile a shared script", "sha", name, "error", err)
		return nil
	}
	s.insertUnlessFlushed(c, flushes)
	return c
}

var errNotShared = errors.New("ERR the script could not be given to all nodes")

// load compiles a script and shares it with all nodes. One that gets it late finds it by pullScript meanwhile.
func (s *scripts) load(text string) (*script.Script, error) {
	c, err := script.Compile(text)
	if err != nil {
		return nil, err
	}
	flushes := s.flushes.Load()
	if _, ok := s.shared.Get(scriptPrefix + c.SHA); !ok {
		if err := s.shared.Refusal(); err != nil {
			return nil, errors.New(command.ErrorText(err))
		}
		if err := s.shared.SetPromptly(scriptPrefix+c.SHA, []byte(text)); err != nil {
			s.logger.Error("failed to store a script", "error", err)
			return nil, errNotShared
		}
	}
	s.insertUnlessFlushed(c, flushes)
	return c, nil
}

// flush removes all scripts on all nodes. It leaves a marker entry, whose change notifies nodes that have only unshared
// scripts.
func (s *scripts) flush() error {
	s.publishMu.Lock()
	defer s.publishMu.Unlock()
	before, _ := s.shared.Get(scriptPrefix)
	marker := strings.Repeat("x", len(before)%8+1) // differs from the previous value
	err := s.shared.Replace(scriptPrefix, metadata.Change{Name: scriptPrefix, Value: []byte(marker)})
	s.clearCache()
	return err
}

// libraries returns the cluster's libraries, for callers that have no request.
func (h *Scripts) libraries() *libraryIndex {
	return h.scripts.current(&scriptHost{
		r: &command.Request{Ctx: context.Background(), Handler: h.Handler, Session: &frontend.Session{}},
	})
}

// ScriptStats describes a node's scripts and functions.
type ScriptStats struct {
	Scripts, Libraries, Functions int
	// ScriptBytes and FunctionBytes estimate their memory use.
	ScriptBytes, FunctionBytes int64
}

// scriptOverhead estimates the memory of a script or function excluding its source.
const scriptOverhead = 200

// ScriptStats returns statistics on the scripts that EVALSHA finds on this node, and on the cluster's functions.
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
	out.Libraries, out.Functions, out.FunctionBytes = known.byName.Len(), known.functions, known.codeBytes
	out.ScriptBytes += scriptOverhead * int64(out.Scripts)
	out.FunctionBytes += scriptOverhead * int64(out.Functions+out.Libraries)
	return out
}

// Flags returns the flags of the script or function that EVAL, EVALSHA or FCALL would run, or script.Undeclared if it
// is unknown.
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

// Remember implements command.ScriptCache. Sharing a repeated script is left to the region that runs it.
func (h *Scripts) Remember(spec *command.Spec, text []byte) {
	if (spec.Name == "eval" || spec.Name == "eval_ro") && h.scripts.withText(text) == nil {
		_, _ = h.scripts.compile(text) // the other region reports the error
	}
}

// Libraries returns the source of each function library by name. The caller must not modify it.
func (h *Scripts) Libraries() (codes map[string][]byte) {
	for _, setting := range h.scripts.shared.List(FunctionPrefix) {
		if codes == nil {
			codes = map[string][]byte{}
		}
		codes[setting.Name[len(FunctionPrefix):]] = setting.Value
	}
	return codes
}

// Cached implements command.ScriptCache.
func (h *Scripts) Cached(spec *command.Spec, name []byte) *script.Script {
	switch strings.TrimSuffix(spec.Name, "_ro") {
	case "evalsha":
		return h.scripts.find(name)
	case "eval":
		return h.scripts.repeated(name)
	}
	return nil
}
