package lua

// ensure grows the stack so that it extends at least a register window past n.
func (t *Thread) ensure(n int) {
	t.high = max(t.high, n)
	if n+window <= len(t.stack) {
		return
	}
	if n > maxStack {
		t.runtimeError("stack overflow")
	}
	size := max(2*len(t.stack), n+window)
	t.State.Reserve(size * valueBytes)
	grown := make([]Value, size)
	copy(grown, t.stack)
	t.stack = grown
}

// push pushes a call frame.
func (t *Thread) push() *frame {
	if t.depth >= maxDepth {
		t.runtimeError("stack overflow")
	}
	t.depth++
	f := t.frame.next
	if f == nil {
		t.State.total += frameBytes
		f = &frame{prev: t.frame}
		t.frame.next = f
	}
	t.frame = f
	f.entry, f.tails, f.buffer, f.builtFrom = false, 0, 0, 0
	return f
}

func (t *Thread) pop() {
	t.frame = t.frame.prev
	t.depth--
}

// callable returns the function at stack index at. A value with a __call metamethod becomes that metamethod's first
// argument.
func (t *Thread) callable(at int, args *int) *Function {
	if t.State.stop.Load() != nil {
		t.abortStopped()
	}
	v := t.stack[at]
	if v.Kind() == KindFunction {
		return v.function()
	}
	f := t.metamethod(v, &eventCall)
	if f.Kind() != KindFunction {
		t.typeError("call", v, at-t.frame.base)
	}
	t.ensure(at + *args + 2)
	copy(t.stack[at+1:at+*args+2], t.stack[at:at+*args+1])
	t.stack[at] = f
	*args++
	t.top++
	return f.function()
}

// enter starts a call of the Lua function at stack index at, whose arguments follow it.
func (t *Thread) enter(fn *Function, at, args, want int) *frame {
	p := fn.proto
	base, extra := at+1, 0
	if p.vararg {
		extra = max(0, args-p.params)
		base += args
	}
	t.ensure(base + p.registers)
	if p.vararg {
		fixed := min(args, p.params)
		copy(t.stack[base:base+fixed], t.stack[at+1:at+1+fixed])
	}
	if args < p.params {
		clear(t.stack[base+args : base+p.params])
	}
	f := t.push()
	f.fn, f.base, f.result, f.want, f.extra, f.pc, f.top = fn, base, at, want, extra, 0, base+p.registers
	return f
}

// replace is enter for a tail call.
func (t *Thread) replace(f *frame, fn *Function, at, args int) {
	copy(t.stack[f.result:], t.stack[at:at+args+1])
	entry, tails, result, want := f.entry, f.tails, f.result, f.want
	t.pop()
	f = t.enter(fn, result, args, want)
	f.entry, f.tails = entry, tails+1
}

// leave pops a frame whose n results start at stack index at.
func (t *Thread) leave(f *frame, at, n int) {
	t.pop()
	t.deliver(f.result, f.want, t.stack[at:at+n])
}

// deliver copies results to stack index to, adjusted to want values; a negative want means all.
func (t *Thread) deliver(to, want int, results []Value) {
	if want < 0 {
		t.ensure(to + len(results))
		t.top = to + copy(t.stack[to:], results)
		return
	}
	n := copy(t.stack[to:to+want], results)
	clear(t.stack[to+n : to+want])
}

func (t *Thread) callNative(fn *Function, at, args, want int) {
	f := t.push()
	f.fn, f.base, f.top = fn, at+1, at+1+args
	results := fn.native(t, t.stack[at+1:at+1+args:at+1+args])
	t.pop()
	if t.yielded {
		t.waitingAt, t.waitingFor = at, want
		return
	}
	t.deliver(at, want, results)
}

// invoke calls the value at stack index at, from Go.
func (t *Thread) invoke(at, args, want int) {
	fn := t.callable(at, &args)
	if fn.native != nil {
		t.callNative(fn, at, args, want)
		return
	}
	t.enter(fn, at, args, want).entry = true
	t.execute()
}

// execute runs the VM loop, possibly nested in other invocations of it.
func (t *Thread) execute() {
	s := t.State
	if s.nested >= maxNested {
		t.runtimeError("C stack overflow")
	}
	s.nested++
	t.runs++
	t.run()
	t.runs--
	s.nested--
}

// Call calls a function from a native function. The results are valid until the next call.
func (t *Thread) Call(fn Value, args ...Value) []Value {
	at := t.pushCall(fn, args)
	t.invoke(at, len(args), -1)
	return t.stack[at:t.top]
}

// pushCall copies a function and its arguments above the current frame, and returns the function's stack index.
func (t *Thread) pushCall(fn Value, args []Value) int {
	at := t.frame.top
	t.ensure(at + 1 + len(args))
	t.stack[at] = fn
	copy(t.stack[at+1:], args)
	return at
}

// Try is like Call, but catches errors. It does not catch a *Stopped, which aborts the whole script.
func (t *Thread) Try(fn Value, args ...Value) (results []Value, err error) {
	at := t.pushCall(fn, args)
	defer t.restore(&err)()
	t.invoke(at, len(args), -1)
	return t.stack[at:t.top], nil
}

// restore returns the function to defer in order to catch errors and unwind the thread.
func (t *Thread) restore(err *error) func() {
	f, depth, runs, nested := t.frame, t.depth, t.runs, t.State.nested
	return func() {
		r := recover()
		if r == nil {
			return
		}
		raised, ok := r.(Error)
		if !ok {
			panic(r)
		}
		t.frame, t.depth, t.runs, t.State.nested = f, depth, runs, nested
		*err = raised
	}
}

// Guard runs embedder code that counts against the limits, outside any call. The error is a *Stopped.
func (s *State) Guard(f func()) (err error) {
	defer func() {
		r := recover()
		if stopped, ok := r.(*Stopped); ok {
			err = stopped
		} else if r != nil {
			panic(r) // an internal bug
		}
	}()
	f()
	return nil
}

// Run calls a function from the embedder and returns its first result. The error is an Error or a *Stopped.
func (s *State) Run(fn Value, args ...Value) (result Value, err error) {
	var results []Value
	if stopped := s.Guard(func() { results, err = s.main.Try(fn, args...) }); stopped != nil {
		return Nil, stopped
	}
	if err != nil || len(results) == 0 {
		return Nil, err
	}
	return results[0], nil
}
