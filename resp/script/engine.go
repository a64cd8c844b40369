package script

import (
	"sync"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
)

// Host is a script's interface to the store. Its methods are called on the goroutine that runs the script.
type Host interface {
	// Call runs a command and returns its reply: one value in RESP version proto, which is an error reply if the
	// command is rejected. The arguments are allocated in Call.Arena. The reply is valid until the next call; nil
	// aborts the script immediately.
	Call(args [][]byte, proto uint8) []byte
	// Held returns the bytes that the host holds for the commands so far. They count against the script's memory limit.
	Held() int
	// MayCall reports whether the script's user may run a command. failure says why it is no valid command.
	MayCall(args [][]byte) (may bool, failure string)
	// Log logs a line for a script at one of Redis's log levels.
	Log(level int, text string)
}

// The levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// Call is the input of a run.
type Call struct {
	Keys, Args [][]byte
	// Proto is the client's RESP version, in which the result is encoded.
	Proto uint8
	Host  Host
	// Arena holds the arguments of the script's commands; if nil, the run uses a new one.
	Arena *ArgArena
	// Quota, if not 0, stops the run before its total allocations exceed this many bytes. See Run.QuotaExceeded.
	Quota int
	// Seed determines the numbers of math.random. If it is 0, they differ from run to run.
	Seed uint64
}

// ArgArena holds the arguments of commands. They remain valid until Clear.
type ArgArena struct {
	args  mem.Arena[[]byte]
	bytes mem.Arena[byte]
}

// Clear makes the memory available for reuse.
func (r *ArgArena) Clear() {
	r.args.Clear()
	r.bytes.Clear()
}

// Engine is a pool of interpreters. It is safe for concurrent use.
type Engine struct {
	memory int
	budget *lua.Budget

	mu   sync.Mutex
	idle []*interp
}

// maxIdle limits the number of idle interpreters in the pool.
const maxIdle = 16

// NewEngine returns an engine in which each script may hold memory bytes, and all scripts together twice that.
func NewEngine(memory int) *Engine {
	return &Engine{memory: memory, budget: &lua.Budget{Limit: 2 * memory}}
}

// Run is the exclusive use of an interpreter. Stop may be called from any goroutine at any time; the other methods must
// be called from a single goroutine.
type Run struct {
	engine *Engine

	mu     sync.Mutex // guards interp against Stop
	interp *interp

	ended, quotaExceeded, repeat bool
}

// Start returns a new Run, which the caller must close.
func (e *Engine) Start() *Run {
	e.mu.Lock()
	var w *interp
	if n := len(e.idle); n > 0 {
		w, e.idle = e.idle[n-1], e.idle[:n-1]
	}
	e.mu.Unlock()
	if w == nil {
		w = e.newInterp()
	}
	return &Run{engine: e, interp: w}
}

// Stop aborts the run's script, now or as soon as it starts, with text as the error.
func (r *Run) Stop(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.interp != nil {
		r.interp.state.Stop(text)
	}
}

// Ended reports whether the last script was aborted, by Stop or for exceeding the memory limit. Its effects must be
// discarded.
func (r *Run) Ended() bool { return r.ended }

// QuotaExceeded reports whether the last script was aborted for exceeding Call.Quota.
func (r *Run) QuotaExceeded() bool { return r.quotaExceeded }

// MustRepeat reports whether the last function modified its library's variables without a Lease. Its effects must be
// discarded, and it must be called again under a Lease.
func (r *Run) MustRepeat() bool { return r.repeat }

// Close returns the interpreter to the pool.
func (r *Run) Close() {
	r.mu.Lock()
	w := r.interp
	r.interp = nil
	r.mu.Unlock()
	w.reset()
	if w.dedicated {
		return
	}
	r.engine.mu.Lock()
	defer r.engine.mu.Unlock()
	if len(r.engine.idle) < maxIdle {
		r.engine.idle = append(r.engine.idle, w)
	}
}

// Eval runs a script and appends its result to b as one RESP value. It appends nothing if the host aborted the script.
func (r *Run) Eval(s *Script, c *Call, b []byte) []byte {
	w := r.interp
	w.begin(c)
	w.state.Quota(c.Quota)
	main := w.state.LoadTransient(s.program) // the globals and libraries are read-only
	if err := w.state.Guard(func() {
		w.state.Globals.SetString(w.state, "KEYS", w.list(c.Keys))
		w.state.Globals.SetString(w.state, "ARGV", w.list(c.Args))
	}); err != nil {
		return r.reply(b, lua.Nil, err, s.SHA)
	}
	result, err := w.state.Run(main)
	return r.reply(b, result, err, s.SHA)
}

// Function runs a function of a library, and appends its result as Eval does.
func (r *Run) Function(l *Library, name string, c *Call, b []byte) []byte {
	w := r.interp
	w.begin(c)
	var keys, args lua.Value
	f, err := w.callback(l, name)
	if err == nil {
		w.state.SetSeed(c.Seed) // loading the library has reset both
		w.state.Quota(c.Quota)
		err = w.state.Guard(func() { keys, args = w.list(c.Keys), w.list(c.Args) })
	}
	if err != nil {
		return r.reply(b, lua.Nil, err, name)
	}
	result, err := w.state.Run(f, keys, args)
	b = r.reply(b, result, err, name)
	r.repeat = !w.dedicated && w.state.Changed()
	if r.repeat {
		w.state.Rollback()
		l.home.stateful.Store(true)
	}
	return b
}

func (r *Run) reply(b []byte, result lua.Value, err error, name string) []byte {
	b, r.ended = r.interp.reply(b, result, err, name)
	r.quotaExceeded = r.interp.quotaExceeded || r.interp.state.QuotaExceeded()
	return b
}
