package script

import (
	"errors"
	"sync"

	"github.com/kindredkv/kindred/engine/arena"
	"github.com/kindredkv/kindred/resp/script/lua"
)

// Host is what scripts reach of the store. Its methods are called by the goroutine that runs the script.
type Host interface {
	// Call runs a command and returns its reply, one value in that version of the protocol. A refusal is an error in it, as in "-ERR
	// …". The arguments are in Call.Room. The reply is valid until the next call; a nil one ends the script at once.
	Call(args [][]byte, proto uint8) []byte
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
}

// Room is memory for the arguments of commands. They stay as they are until Clear.
type Room struct {
	args  arena.Of[[]byte]
	bytes arena.Of[byte]
}

// Clear has the memory be used again.
func (r *Room) Clear() {
	r.args.Clear()
	r.bytes.Clear()
}

// Engine keeps worlds for runs. Its methods may be called at any time.
type Engine struct {
	memory int

	mu   sync.Mutex
	idle []*world
}

// maxIdle bounds the worlds that wait for a run.
const maxIdle = 16

// NewEngine returns an engine whose scripts may each hold so many bytes.
func NewEngine(memory int) *Engine { return &Engine{memory: memory} }

// Run is the use of a world. Stop may be called by any goroutine at any time, the other methods by one.
type Run struct {
	engine *Engine

	mu    sync.Mutex // guards world against Stop
	world *world
	ended bool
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
		w = newWorld(e.memory)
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

// Close gives the world back.
func (r *Run) Close() {
	r.mu.Lock()
	w := r.world
	r.world = nil
	r.mu.Unlock()
	w.forget()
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
	keys, args := w.list(c.Keys), w.list(c.Args)
	w.state.Globals.SetString(w.state, "KEYS", keys)
	w.state.Globals.SetString(w.state, "ARGV", args)
	result, err := w.state.Run(w.state.Load(s.program))
	return r.reply(b, result, err, s.SHA)
}

// Function runs a function of a library, and appends its result as Eval does.
func (r *Run) Function(l *Library, name string, c *Call, b []byte) []byte {
	w := r.world
	w.begin(c)
	f, err := w.callback(l, name)
	if err != nil {
		return r.reply(b, lua.Nil, err, name)
	}
	result, err := w.state.Run(f, w.list(c.Keys), w.list(c.Args))
	if w.state.Changed() { // what the library keeps is to be as it was loaded
		delete(w.libraries, l)
	}
	return r.reply(b, result, err, name)
}

func (r *Run) reply(b []byte, result lua.Value, err error, name string) []byte {
	_, r.ended = errors.AsType[*lua.Stopped](err)
	return r.world.reply(b, result, err, name)
}
