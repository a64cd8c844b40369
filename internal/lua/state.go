package lua

import (
	"math/rand/v2"
	"sync/atomic"
	"unsafe"
)

// State is a Lua interpreter with its globals and limits. It must be used by one goroutine at a time, except for Stop.
type State struct {
	Globals *Table
	// Data is for the embedder's use.
	Data any
	// Trace is called before each line of a program compiled with CompileTraced.
	Trace func(t *Thread, line int)

	strings *Table // the metatable of strings
	main    *Thread
	running *Thread
	// stop is the reason to abort the running script, or nil.
	stop   atomic.Pointer[Stopped]
	nested int // nesting depth of the VM loop
	// randomState is the state of math.random after math.randomseed. While it is 0, generator is used.
	generator   rand.PCG
	hasSeed     bool
	randomState uint64
	memory
	keeping
	recycled recycled
}

// Function is a Lua function or a native one.
type Function struct {
	proto  *proto
	cells  []*cell // upvalues; for a native function, the values that it keeps alive
	native Native
	env    *Table
	name   string // of a native function, for stack traces
	id     uint32
	mark   uint32
	loop   loop
}

// loop identifies the iterators of pairs and ipairs, so that a for loop can inline them.
type loop uint8

const (
	loopNext loop = iota + 1
	loopIndex
)

// Native is a function implemented in Go. Its arguments are valid until it returns, and its results are copied before
// anything else runs. Thread has methods for checking arguments and returning results.
type Native func(t *Thread, args []Value) []Value

// cell is a variable that closures share.
type cell struct {
	val  Value
	mark uint32
	kept bool
}

// frame is an active call.
type frame struct {
	fn     *Function
	base   int // stack index of register 0, or of a native function's arguments
	result int // where the results go
	want   int // how many of them; -1 is all
	extra  int // number of variable arguments, which lie below base
	pc     int
	top    int  // end of the call's part of the stack
	entry  bool // the VM loop was entered for this call
	tails  int  // number of frames it replaced by tail calls

	// For a native function: its buffer's capacity, and the state's allocation total when it called Build, or 0.
	buffer, builtFrom int

	prev, next *frame
}

// Thread is a coroutine, or the main program.
type Thread struct {
	State *State

	stack   []Value
	top     int // end of a variable-length list of values
	frame   *frame
	depth   int
	runs    int // nesting depth of the VM loop on this thread
	high    int // high-water mark: the stack is nil from here on
	env     *Table
	results [4]Value
	mark    uint32
	id      uint32
	kept    bool

	coroutine
}

// maxDepth limits nested calls, and maxNested those that pass through Go, such as metamethods and pcall.
const (
	maxDepth  = 20000
	maxNested = 200
	maxStack  = 1 << 20
)

// NewState returns a state with empty globals and a memory limit in bytes.
func NewState(limit int) *State {
	s := &State{}
	s.limit = limit
	s.schedule(firstScan)
	s.Globals = s.NewTable(0, 0)
	s.main = s.newThread(4 * window)
	s.running = s.main
	return s
}

func (s *State) newThread(stack int) *Thread {
	s.charge(int(unsafe.Sizeof(Thread{})) + stack*valueBytes)
	return s.makeThread(stack)
}

func (s *State) makeThread(stack int) *Thread {
	return &Thread{State: s, stack: make([]Value, stack), env: s.Globals, frame: &frame{}}
}

// Main returns the thread that programs begin in.
func (s *State) Main() *Thread { return s.main }

// NewTable returns a table with capacity for the indexes 1 to array, and for keys other keys.
func (s *State) NewTable(array, keys int) *Table {
	s.Reserve(tableBytes + array*valueBytes)
	if s.recycled.has(array, keys) {
		s.Reserve(keys * nodeBytes)
		return s.recycled.table(array, keys)
	}
	t := &Table{}
	if array > 0 {
		t.arr = make([]Value, array)
	}
	if keys > 0 {
		t.resize(s, array, keys)
	}
	return t
}

// TableValue returns a table as a value.
func TableValue(t *Table) Value { return t.value() }

// NewNative wraps a Go function as a value. name appears in traces, and holds are the values that f keeps alive.
func (s *State) NewNative(name string, f Native, holds ...Value) Value {
	s.charge(2 * functionBytes)
	fn := &Function{native: f, name: name, env: s.Globals}
	for _, v := range holds {
		fn.cells = append(fn.cells, &cell{val: v})
	}
	return fn.value()
}

// Stopped is the reason and position at which a script was aborted, from outside or by a limit. Scripts cannot catch
// it.
type Stopped struct {
	Text   string
	Source string
	Line   int
}

func (e *Stopped) Error() string { return e.Text }

// Stop aborts the running script within microseconds, or the next one to start, with text as the error.
func (s *State) Stop(text string) { s.stop.CompareAndSwap(nil, &Stopped{Text: text}) }

// Resume cancels Stop.
func (s *State) Resume() {
	if s.Stopping() {
		s.stop.Store(nil)
	}
}

// Renew makes the state ready for the next run. It keeps the globals, and whether it is stopped.
func (s *State) Renew() {
	s.nested, s.randomState, s.hasSeed = 0, 0, false
	t := s.main
	if len(t.stack) > 16*window || t.runs > 0 {
		s.main = s.makeThread(4 * window)
	} else {
		t.frame, t.depth, t.env, t.top = t.first(), 0, s.Globals, 0
		clear(t.stack[:t.high])
		t.high, t.results = 0, [len(t.results)]Value{}
	}
	s.running = s.main
	s.recycled.clear()
	s.renewMemory()
}

func (t *Thread) first() *frame {
	f := t.frame
	for f.prev != nil {
		f = f.prev
	}
	return f
}

// Load instantiates a program as a function of this state.
func (s *State) Load(p *Program) Value {
	return (&Function{proto: p.main, env: s.main.env}).value()
}

// LoadWith is Load with other globals.
func (s *State) LoadWith(p *Program, globals *Table) Value {
	return (&Function{proto: p.main, env: globals}).value()
}

// Stopped returns the error set by Stop, or nil.
func (s *State) Stopped() *Stopped { return s.stop.Load() }

// Stopping reports whether Stop has been called.
func (s *State) Stopping() bool { return s.stop.Load() != nil }
