package lua

import "unsafe"

const tableBits = uint64(KindTable) << kindShift

func (v *Value) isTable() bool { return v.n == tableBits && v.p != unsafe.Pointer(&numberTag) }

// registers returns a frame's registers. The array is larger than any register index, so accesses need no bounds
// checks.
func (t *Thread) registers(f *frame) *[window]Value { return (*[window]Value)(t.stack[f.base:]) }

// run is the VM loop: it runs the current frame's function until that returns or its coroutine yields. Each case is an
// instruction's fast path; metamethods, conversions and errors are handled elsewhere. Any call out of the loop may
// reallocate the stack, so r is reloaded afterwards.
func (t *Thread) run() {
	s := t.State
	for {
		f := t.frame
		p, code, k, pc := f.fn.proto, f.fn.proto.code, f.fn.proto.k, f.pc
		r := t.registers(f)
		for stay := true; stay; {
			in := code[pc]
			pc++
			switch in.op {
			case opMove:
				r[in.a] = r[in.b]
			case opLoad:
				r[in.a] = k[in.x]
			case opNil:
				clear(r[in.a : int(in.b)+1])
			case opGetUp:
				r[in.a] = f.fn.cells[in.b].val
			case opSetUp:
				s.setCell(f.fn.cells[in.b], r[in.a])
			case opCell:
				s.charge(int(unsafe.Sizeof(cell{})))
				r[in.a] = (&cell{val: r[in.a]}).value()
			case opGetCell:
				r[in.a] = r[in.b].cell().val
			case opSetCell:
				s.setCell(r[in.a].cell(), r[in.b])
			case opGetGlobal:
				if v := f.fn.env.getString(k[in.x], p.hashes[in.x]); !v.IsNil() {
					r[in.a] = v
					continue
				}
				f.pc = pc
				v := t.index(f.fn.env.value(), k[in.x], -1)
				r = t.registers(f)
				r[in.a] = v
			case opSetGlobal:
				f.pc = pc
				t.setIndex(f.fn.env.value(), k[in.x], r[in.a], -1)
				r = t.registers(f)
			case opGetField:
				if o := &r[in.b]; o.isTable() {
					if v := o.table().getString(k[in.x], p.hashes[in.x]); !v.IsNil() {
						r[in.a] = v
						continue
					}
				}
				f.pc = pc
				v := t.index(r[in.b], k[in.x], int(in.b))
				r = t.registers(f)
				r[in.a] = v
			case opGetInt:
				if o := &r[in.b]; o.isTable() {
					if a := o.table().arr; int(in.x) <= len(a) && !a[in.x-1].IsNil() {
						r[in.a] = a[in.x-1]
						continue
					}
				}
				f.pc = pc
				v := t.index(r[in.b], Int(int(in.x)), int(in.b))
				r = t.registers(f)
				r[in.a] = v
			case opGet:
				if o := &r[in.b]; o.isTable() {
					if v := o.table().Get(r[in.c]); !v.IsNil() {
						r[in.a] = v
						continue
					}
				}
				f.pc = pc
				v := t.index(r[in.b], r[in.c], int(in.b))
				r = t.registers(f)
				r[in.a] = v
			case opSetField:
				if o := &r[in.a]; o.isTable() && o.table().plain() {
					o.table().set(s, k[in.x], p.hashes[in.x], r[in.c])
					continue
				}
				f.pc = pc
				t.setIndex(r[in.a], k[in.x], r[in.c], int(in.a))
				r = t.registers(f)
			case opSet:
				if o := &r[in.a]; o.isTable() && o.table().plain() && o.table().setExisting(r[in.b], r[in.c]) {
					continue
				}
				f.pc = pc
				t.setIndex(r[in.a], r[in.b], r[in.c], int(in.a))
				r = t.registers(f)
			case opSelf:
				f.pc = pc
				o := r[in.b]
				v := t.index(o, k[in.x], int(in.b))
				r = t.registers(f)
				r[in.a+1], r[in.a] = o, v
			case opTable:
				f.pc = pc
				r[in.a] = s.NewTable(int(in.x), int(in.b)).value()
			case opSetList:
				t.setList(f, in)
			case opAdd, opSub, opMul, opDiv, opMod, opPow:
				if x, y := &r[in.b], &r[in.c]; x.isNumber() && y.isNumber() {
					r[in.a] = Number(compute(in.op, x.float(), y.float()))
					continue
				}
				f.pc = pc
				v := t.arithmetic(in.op, r[in.b], r[in.c], int(in.b), int(in.c))
				r = t.registers(f)
				r[in.a] = v
			case opAddK, opSubK, opMulK, opDivK, opModK, opPowK:
				if x := &r[in.b]; x.isNumber() {
					r[in.a] = Number(compute(in.op-opAddK+opAdd, x.float(), k[in.x].float()))
					continue
				}
				f.pc = pc
				v := t.arithmetic(in.op-opAddK+opAdd, r[in.b], k[in.x], int(in.b), -1)
				r = t.registers(f)
				r[in.a] = v
			case opNeg:
				f.pc = pc
				v := t.negative(r[in.b], int(in.b))
				r = t.registers(f)
				r[in.a] = v
			case opNot:
				r[in.a] = Bool(!r[in.b].Truth())
			case opLen:
				f.pc = pc
				v := t.length(r[in.b], int(in.b))
				r = t.registers(f)
				r[in.a] = v
			case opConcat:
				f.pc = pc
				v := t.concat(f.base+int(in.b), int(in.c))
				r = t.registers(f)
				r[in.a] = v
			case opJump:
				pc = int(in.x)
			case opLoop:
				if s.stop.Load() != nil {
					f.pc = pc
					t.abortStopped()
				}
				pc = int(in.x)
			case opTest:
				if r[in.a].Truth() == (in.b == 1) {
					pc = int(in.x)
				}
			case opEq:
				x, y := r[in.a], r[in.b]
				same := x.equal(y)
				if !same && x.n == y.n && x.n>>kindShift >= uint64(KindTable) && !x.isNumber() {
					f.pc = pc
					same = t.equal(x, y)
					r = t.registers(f)
				}
				if same == (in.c == 1) {
					pc = int(in.x)
				}
			case opEqK:
				if r[in.a].equal(k[in.b]) == (in.c == 1) {
					pc = int(in.x)
				}
			case opLt, opLe:
				x, y := r[in.a], r[in.b]
				var is bool
				if x.isNumber() && y.isNumber() {
					is = x.float() < y.float() || (in.op == opLe && x.float() == y.float())
				} else {
					f.pc = pc
					is = t.ordered(in.op, x, y)
					r = t.registers(f)
				}
				if is == (in.c == 1) {
					pc = int(in.x)
				}
			case opLtK, opLeK, opGtK, opGeK:
				f.pc = pc
				is := t.compareConstant(in.op, r[in.a], k[in.b])
				r = t.registers(f)
				if is == (in.c == 1) {
					pc = int(in.x)
				}
			case opCall:
				f.pc = pc
				at, args := f.base+int(in.a), int(in.b)-1
				if args < 0 {
					args = t.top - at - 1
				}
				fn := t.callable(at, &args)
				if fn.native == nil {
					t.enter(fn, at, args, int(in.c)-1)
					stay = false
					continue
				}
				t.callNative(fn, at, args, int(in.c)-1)
				if t.yielded {
					return
				}
				r = t.registers(f)
			case opTail:
				f.pc = pc
				at, args := f.base+int(in.a), int(in.b)-1
				if args < 0 {
					args = t.top - at - 1
				}
				fn := t.callable(at, &args)
				if fn.native == nil {
					t.replace(f, fn, at, args)
					stay = false
					continue
				}
				t.callNative(fn, at, args, -1)
				if t.yielded {
					return
				}
				r = t.registers(f)
			case opReturn:
				n := int(in.b) - 1
				if n < 0 {
					n = t.top - f.base - int(in.a)
				}
				t.leave(f, f.base+int(in.a), n)
				if f.entry {
					return
				}
				stay = false
			case opForPrep:
				f.pc = pc
				t.prepareFor(r, int(in.a))
				pc = int(in.x)
			case opForLoop:
				if s.stop.Load() != nil {
					f.pc = pc
					t.abortStopped()
				}
				i, limit, step := r[in.a].float(), r[in.a+1].float(), r[in.a+2].float()
				i += step
				if (step > 0 && i <= limit) || (step <= 0 && limit <= i) {
					r[in.a] = Number(i)
					r[in.a+3] = r[in.a]
					pc = int(in.x)
				}
			case opForIn:
				f.pc = pc
				more := t.iterate(f, r, in)
				r = t.registers(f)
				if !more {
					pc = int(in.x)
				}
			case opClosure:
				f.pc = pc
				r[in.a] = t.closure(f, r, p.protos[in.x])
			case opVararg:
				t.varargs(f, in)
				r = t.registers(f)
			case opTrace:
				f.pc = pc
				s.Trace(t, f.line())
				r = t.registers(f)
			case opArg:
				r[in.a] = t.argTable(f)
			}
		}
	}
}

// compute applies an arithmetic operator to two numbers.
func compute(op opcode, x, y float64) float64 {
	switch op {
	case opAdd:
		return x + y
	case opSub:
		return x - y
	case opMul:
		return x * y
	case opDiv:
		return x / y
	case opMod:
		return modulo(x, y)
	}
	return power(x, y)
}

// plain reports whether a table can be modified without checking for metamethods, locking or undo logging.
func (t *Table) plain() bool { return t.meta == nil && !t.locked && !t.kept }

// setExisting sets a key that is in the array part, and reports whether it was.
func (t *Table) setExisting(key, val Value) bool {
	if !key.isNumber() {
		return false
	}
	f := key.float()
	i := int(f)
	if uint(i-1) >= uint(len(t.arr)) || float64(i) != f {
		return false
	}
	t.arr[i-1] = val
	return true
}

func (s *State) setCell(c *cell, v Value) {
	if c.kept {
		s.saveCell(c)
	}
	c.val = v
}

func (t *Thread) setList(f *frame, in instr) {
	at := f.base + int(in.a)
	n := int(in.b)
	if n == 255 {
		n = t.top - at - 1
	}
	table := t.stack[at].table()
	if need := int(in.x) + n; need > len(table.arr) {
		table.resize(t.State, need, len(table.nodes))
	}
	copy(table.arr[in.x:], t.stack[at+1:at+1+n])
}

func (t *Thread) closure(f *frame, r *[window]Value, p *proto) Value {
	t.State.charge(int(unsafe.Sizeof(Function{})) + 8*len(p.ups))
	fn := &Function{proto: p, env: f.fn.env}
	if len(p.ups) > 0 {
		fn.cells = make([]*cell, len(p.ups))
	}
	for i, u := range p.ups {
		if u.register {
			fn.cells[i] = r[u.index].cell()
		} else {
			fn.cells[i] = f.fn.cells[u.index]
		}
	}
	return fn.value()
}

// varargs copies the variable arguments into registers.
func (t *Thread) varargs(f *frame, in instr) {
	at, want := f.base+int(in.a), int(in.b)-1
	if want < 0 {
		want = f.extra
		t.ensure(at + want)
		t.top = at + want
	}
	n := min(want, f.extra)
	copy(t.stack[at:at+n], t.stack[f.base-f.extra:f.base])
	clear(t.stack[at+n : at+want])
}

// argTable builds the legacy arg table from the variable arguments.
func (t *Thread) argTable(f *frame) Value {
	table := t.State.NewTable(f.extra, 1)
	copy(table.arr, t.stack[f.base-f.extra:f.base])
	table.SetString(t.State, "n", Int(f.extra))
	return table.value()
}

func (t *Thread) prepareFor(r *[window]Value, a int) {
	for i, what := range [...]string{"initial value", "limit", "step"} {
		f, ok := r[a+i].AsNumber()
		if !ok {
			t.runtimeError("'for' %s must be a number", what)
		}
		r[a+i] = Number(f)
	}
	r[a] = Number(r[a].float() - r[a+2].float())
}
