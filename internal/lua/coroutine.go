package lua

// coroutine is the additional state of threads other than the main one.
type coroutine struct {
	start   *Function // its function, until it has started
	resumer *Thread
	dead    bool
	yielded bool
	// The stack index and number of results that the suspended call to yield expects.
	waitingAt, waitingFor int
	transfer              []Value // the values passed to yield
}

// firstStack is the initial stack size of a coroutine.
const firstStack = 2 * window

// resume lets a coroutine run until it yields or ends.
func (t *Thread) resume(co *Thread, args []Value) (results []Value, err error) {
	s := t.State
	switch {
	case co.dead:
		return nil, Error{Value: String("cannot resume dead coroutine")}
	case co == s.running || co == s.main || co.resumer != nil:
		return nil, Error{Value: String("cannot resume non-suspended coroutine")}
	case s.nested >= maxNested:
		t.runtimeError("C stack overflow")
	}
	if co.kept {
		s.saveThread(co)
	}
	args = append([]Value(nil), args...)
	co.resumer, s.running = t, co
	nested := s.nested
	defer func() { s.running, s.nested, co.resumer = t, nested, nil }()
	if err := co.continueWith(args); err != nil {
		co.dead = true
		return nil, err
	}
	if co.yielded {
		co.yielded = false
		return co.transfer, nil
	}
	co.dead = true
	return append([]Value(nil), co.stack[:co.top]...), nil
}

func (t *Thread) continueWith(args []Value) (err error) {
	defer t.restore(&err)()
	if fn := t.start; fn != nil {
		t.start = nil
		t.pushCall(fn.value(), args)
		t.invoke(0, len(args), -1)
		return nil
	}
	t.deliver(t.waitingAt, t.waitingFor, args)
	t.execute()
	return nil
}

// yield suspends a coroutine. The VM loop exits once the calling native function has returned.
func (t *Thread) yield(args []Value) []Value {
	caller := t.frame.prev
	if t == t.State.main || t.runs != 1 || caller.fn == nil || caller.fn.proto == nil ||
		(caller.fn.proto.code[caller.pc-1].op != opCall && caller.fn.proto.code[caller.pc-1].op != opTail) {
		t.runtimeError("attempt to yield across metamethod/C-call boundary")
	}
	t.yielded, t.transfer = true, append([]Value(nil), args...)
	return nil
}

func (t *Thread) status(co *Thread) string {
	switch {
	case co == t:
		return "running"
	case co.dead:
		return "dead"
	case co.resumer != nil || co == t.State.main:
		return "normal"
	}
	return "suspended"
}
