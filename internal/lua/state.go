package lua

import (
	"sync/atomic"
	"unsafe"
)

// State is one world of Lua: its globals, and what bounds what runs in it. One goroutine uses it at a time; Stop may be called by any.
type State struct {
	Globals *Table
	// Data belongs to the functions of the embedder.
	Data any
	// Trace is called ahead of each line of a program of CompileTraced.
	Trace func(t *Thread, line int)

	strings *Table // the metatable of strings
	main    *Thread
	running *Thread
	// stop is why what runs has to end, nil while it may go on.
	stop   atomic.Pointer[Stopped]
	nested int // runs of the machine within each other
	// randomState is that of math.random, 0 before the first.
	randomState uint64
	memory
	keeping
}

// Function is a function of Lua or of Go.
type Function struct {
	proto  *proto
	cells  []*cell // of a native one: the values that it keeps alive
	native Native
	env    *Table
	name   string // of a native one, for those that look at the stack
	id     uint32
	mark   uint32
	loop   loop
}

// loop tells that a function is what pairs or ipairs returns, so that a loop can do its work itself.
type loop uint8

const (
	loopNext loop = iota + 1
	loopIndex
)

// Native is a function in Go. Its arguments hold until it returns; its results are copied before anything else runs. Thread has
// methods to check the ones and to return the others.
type Native func(t *Thread, args []Value) []Value

// cell is a variable that closures share.
type cell struct {
	val  Value
	mark uint32
	kept bool
}

// frame is a call that is under way.
type frame struct {
	fn     *Function
	base   int // the place of register 0 in the stack, or of a native function's arguments
	result int // where the results go
	want   int // how many of them; -1 is all
	extra  int // arguments beyond the parameters; they stand before base
	pc     int
	top    int  // the end of what the call uses of the stack
	entry  bool // the machine was started for it
	tails  int  // calls that it took the place of

	// Of a native function: the capacity of its buffer, and the state's total when it called Build, or 0.
	buffer, builtFrom int

	prev, next *frame
}

// Thread is a coroutine, or the main program.
type Thread struct {
	State *State

	stack   []Value
	top     int // the end of values whose number is open
	frame   *frame
	depth   int
	runs    int // of the machine on this thread within each other
	high    int // the stack is clear from here on
	env     *Table
	results [4]Value
	mark    uint32
	id      uint32
	kept    bool

	coroutine
}

// maxDepth bounds calls in each other, and maxNested those through Go, as metamethods and pcall make them.
const (
	maxDepth  = 20000
	maxNested = 200
	maxStack  = 1 << 20
)

// NewState returns a state with empty globals. What scripts hold in it may take that many bytes.
func NewState(limit int) *State {
	s := &State{}
	s.limit = limit
	s.schedule(firstWalk)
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

// NewTable returns a table with room for the values of 1 to array, and for so many other keys.
func (s *State) NewTable(array, keys int) *Table {
	s.Reserve(tableBytes + array*valueBytes)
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

// NewNative returns a function of Go as a value. Traces show the name. holds are the values that f keeps alive.
func (s *State) NewNative(name string, f Native, holds ...Value) Value {
	s.charge(2 * functionBytes)
	fn := &Function{native: f, name: name, env: s.Globals}
	for _, v := range holds {
		fn.cells = append(fn.cells, &cell{val: v})
	}
	return fn.value()
}

// Stopped is why a script was ended from outside or by a limit, and where it was. Scripts can't catch it.
type Stopped struct {
	Text   string
	Source string
	Line   int
}

func (e *Stopped) Error() string { return e.Text }

// Stop ends what runs in the state, within microseconds, or what is started next. Text is the error that the run returns.
func (s *State) Stop(text string) { s.stop.CompareAndSwap(nil, &Stopped{Text: text}) }

// Resume takes Stop back.
func (s *State) Resume() { s.stop.Store(nil) }

// Renew makes the state ready for the next run. It keeps the globals, and whether it is stopped.
func (s *State) Renew() {
	s.nested, s.randomState = 0, 0
	t := s.main
	if len(t.stack) > 16*window || t.runs > 0 {
		s.main = s.makeThread(4 * window)
	} else {
		t.frame, t.depth, t.env, t.top = t.first(), 0, s.Globals, 0
		clear(t.stack[:t.high])
		t.high, t.results = 0, [len(t.results)]Value{}
	}
	s.running = s.main
	s.renewMemory()
}

func (t *Thread) first() *frame {
	f := t.frame
	for f.prev != nil {
		f = f.prev
	}
	return f
}

// Load makes a program a function of this state.
func (s *State) Load(p *Program) Value {
	return (&Function{proto: p.main, env: s.main.env}).value()
}

// LoadWith is Load with other globals.
func (s *State) LoadWith(p *Program, globals *Table) Value {
	return (&Function{proto: p.main, env: globals}).value()
}

// Stopped is the error of Stop, nil while what runs may go on.
func (s *State) Stopped() *Stopped { return s.stop.Load() }

// Stopping reports whether what runs is to end.
func (s *State) Stopping() bool { return s.stop.Load() != nil }
