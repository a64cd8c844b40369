package script

import (
	"sync"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
)

// Host is what scripts reach of the store. Its methods are called by the goroutine that runs the script.
type Host interface {
	// Call runs a command and returns its reply, one value in that version of the protocol. A refusal is an error in it, as in "-ERR
	// …". The arguments are in Call.Room. The reply is valid until the next call; a nil one ends the script at once.
	Call(args [][]byte, proto uint8) []byte
	// Held is how many bytes the host holds for the commands so far. They count against the memory of the script.
	Held() int
	// MayCall reports whether the script's user may run a command, and known whether there is such a command.
	MayCall(args [][]byte) (may, known bool)
	// Log writes a line of a script to the log; level is one of Redis's.
	Log(level int, text string)
}

// The levels of redis.log.
const (
	LogDebug = iota
	LogVerbose
	LogNotice
	LogWarning
)

// Call is what a run is given.
type Call struct {
	Keys, Args [][]byte
	// Proto is the protocol of the client, which the result is written in.
	Proto uint8
	Host  Host
	// Room is where the arguments of the script's commands are put; nil for memory of their own.
	Room *Room
	// Quick, unless it is 0, ends the run early before it allocates more than so many bytes in all: see Run.Outgrown.
	Quick int
}

// Room is memory for the arguments of commands. They stay as they are until Clear.
type Room struct {
	args  mem.Arena[[]byte]
	bytes mem.Arena[byte]
}

// Clear has the memory be used again.
func (r *Room) Clear() {
	r.args.Clear()
	r.bytes.Clear()
}

// Engine keeps worlds for runs. Its methods may be called at any time.
type Engine struct {
	memory int
	budget *lua.Budget

	mu   sync.Mutex
	idle []*world
}

// maxIdle bounds the worlds that wait for a run.
const maxIdle = 16

// NewEngine returns an engine whose scripts may each hold so many bytes, and all together twice that.
func NewEngine(memory int) *Engine {
	return &Engine{memory: memory, budget: &lua.Budget{Limit: 2 * memory}}
}

// Run is the use of a world. Stop may be called by any goroutine at any time, the other methods by one.
type Run struct {
	engine *Engine

	mu    sync.Mutex // guards world against Stop
	world *world

	ended, outgrown, repeat bool
}

// Start returns a run. It is to be closed.
func (e *Engine) Start() *Run {
	e.mu.Lock()
	var w *world
	if n := len(e.idle); n > 0 {
		w, e.idle = e.idle[n-1], e.idle[:n-1]
	}
	e.mu.Unlock()
	if w == nil {
		w = e.newWorld()
	}
	return &Run{engine: e, world: w}
}

// Stop ends the script of the run, now or when it begins. The text is the error that it returns.
func (r *Run) Stop(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.world != nil {
		r.world.state.Stop(text)
	}
}

// Ended reports whether the latest script was ended before it was over, by Stop or because it held too much memory. What it has done is to be
// dropped.
func (r *Run) Ended() bool { return r.ended }

// Outgrown reports whether the latest script was ended for Call.Quick.
func (r *Run) Outgrown() bool { return r.outgrown }

// MustRepeat reports whether the latest function has changed variables of its library outside a Lease. What it has done
// is to be dropped, and it is to be called again in one.
func (r *Run) MustRepeat() bool { return r.repeat }

// Close gives the world back.
func (r *Run) Close() {
	r.mu.Lock()
	w := r.world
	r.world = nil
	r.mu.Unlock()
	w.forget()
	if w.own {
		return
	}
	r.engine.mu.Lock()
	defer r.engine.mu.Unlock()
	if len(r.engine.idle) < maxIdle {
		r.engine.idle = append(r.engine.idle, w)
	}
}

// Eval runs a script from its start, and appends its result to b: one value of the protocol. When the host has ended the script it
// appends nothing.
func (r *Run) Eval(s *Script, c *Call, b []byte) []byte {
	w := r.world
	w.begin(c)
	w.state.Quota(c.Quick)
	if err := w.state.Guard(func() {
		w.state.Globals.SetString(w.state, "KEYS", w.list(c.Keys))
		w.state.Globals.SetString(w.state, "ARGV", w.list(c.Args))
	}); err != nil {
		return r.reply(b, lua.Nil, err, s.SHA)
	}
	result, err := w.state.Run(w.state.Load(s.program))
	return r.reply(b, result, err, s.SHA)
}

// Function runs a function of a library, and appends its result as Eval does.
func (r *Run) Function(l *Library, name string, c *Call, b []byte) []byte {
	w := r.world
	w.begin(c)
	var keys, args lua.Value
	f, err := w.callback(l, name)
	if err == nil {
		w.state.Quota(c.Quick)
		err = w.state.Guard(func() { keys, args = w.list(c.Keys), w.list(c.Args) })
	}
	if err != nil {
		return r.reply(b, lua.Nil, err, name)
	}
	result, err := w.state.Run(f, keys, args)
	b = r.reply(b, result, err, name)
	r.repeat = !w.own && w.state.Changed()
	if r.repeat {
		w.state.Rollback()
		l.home.stateful.Store(true)
	}
	return b
}

func (r *Run) reply(b []byte, result lua.Value, err error, name string) []byte {
	b, r.ended = r.world.reply(b, result, err, name)
	r.outgrown = r.world.outgrown || r.world.state.Outgrown()
	return b
}
