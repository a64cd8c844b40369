package lua

import (
	"fmt"
)

// generator emits the bytecode of one function.
type generator struct {
	*proto
	tracing
	fn        *function
	free      int // the first register that is not in use
	line      int
	breaks    [][]int          // for each enclosing loop, the jumps out of it
	constants map[Value]int32  // indexes of non-string constants
	strings   map[string]int32 // indexes of string constants
}

// generate compiles a function and its nested functions.
func generate(fn *function, chunk string, traced bool) (p *proto, err error) {
	defer catchSyntaxError(&err)
	return compileFunction(fn, chunk, traced), nil
}

func compileFunction(fn *function, chunk string, traced bool) *proto {
	g := &generator{fn: fn, constants: map[Value]int32{}, strings: map[string]int32{}, line: fn.firstLine}
	g.proto = &proto{
		chunk: chunk, where: chunkName(chunk), params: len(fn.params), vararg: fn.vararg,
		firstLine: fn.firstLine, lastLine: fn.last,
	}
	g.traced = traced
	params := fn.params
	if fn.arg != nil {
		params = append(params[:len(params):len(params)], fn.arg)
	}
	for _, v := range params {
		v.reg = g.alloc()
		if v == fn.arg {
			op := opNil
			if !fn.dots && fn.arg.used {
				op = opArg
			}
			g.emit(instr{op: op, a: uint8(v.reg), b: uint8(v.reg)})
		} else {
			g.declare(v)
		}
		if v.captured {
			g.emit(instr{op: opCell, a: uint8(v.reg)})
		}
	}
	g.stats(fn.body)
	g.line = fn.last
	g.emit(instr{op: opReturn, b: 1})
	for _, v := range fn.upvalues {
		g.ups = append(g.ups, g.capture(v))
	}
	g.hashes = make([]uint32, len(g.k))
	for i, v := range g.k {
		if v.isString() {
			g.hashes[i] = stringHash(v.str())
		}
	}
	return g.proto
}

// capture describes how the enclosing function reaches a variable.
func (g *generator) capture(v *local) capture {
	if v.owner == g.fn.parent {
		return capture{true, uint8(v.reg), v.name}
	}
	return capture{false, uint8(g.fn.parent.upvalue(v)), v.name}
}

func (g *generator) fail(format string, args ...any) {
	panic(syntaxError(fmt.Sprintf("%s:%d: %s", g.where, g.line, fmt.Sprintf(format, args...))))
}

func (g *generator) emit(in instr) int {
	g.code = append(g.code, in)
	g.lines = append(g.lines, int32(g.line))
	return len(g.code) - 1
}

// here returns the index of the next instruction.
func (g *generator) here() int32 { return int32(len(g.code)) }

// patch points jumps at the next instruction.
func (g *generator) patch(jumps []int) {
	for _, at := range jumps {
		g.code[at].x = g.here()
	}
}

func (g *generator) alloc() int {
	g.free++
	if g.free > maxRegisters {
		g.fail("function or expression too complex")
	}
	g.registers = max(g.registers, g.free)
	return g.free - 1
}

// constant returns a value's index in the constant table, adding it if needed.
func (g *generator) constant(v Value) int32 {
	n := int32(len(g.k))
	if v.isString() {
		if i, ok := g.strings[v.str()]; ok {
			return i
		}
		g.strings[v.str()] = n
	} else {
		if i, ok := g.constants[v]; ok {
			return i
		}
		g.constants[v] = n
	}
	g.k = append(g.k, v)
	return n
}

// note records the name of the value in a register at the next instruction, for error messages.
func (g *generator) note(reg int, e expr) {
	for {
		p, ok := e.(*parenExpr)
		if !ok {
			break
		}
		e = p.inner
	}
	kind, name := "", ""
	switch e := e.(type) {
	case *nameExpr:
		switch {
		case e.local == nil:
			kind = "global"
		case e.local.owner == g.fn:
			kind = "local"
		default:
			kind = "upvalue"
		}
		name = e.name
	case *indexExpr:
		kind, name = "field", "?"
		if k, ok := e.key.(*constant); ok && k.val.isString() {
			name = k.val.str()
		}
	default:
		return
	}
	g.notes = append(g.notes, note{g.here(), uint8(reg), kind, name})
}

// into evaluates an expression into register dst. The expression may read dst only if safe reports true for it.
func (g *generator) into(e expr, dst int) {
	d := uint8(dst)
	base := g.free
	defer func() { g.free = base }()
	switch e := e.(type) {
	case *constant:
		if e.val.IsNil() {
			g.emit(instr{op: opNil, a: d, b: d})
			return
		}
		g.emit(instr{op: opLoad, a: d, x: g.constant(e.val)})
	case *nameExpr:
		g.variable(e, d)
	case *indexExpr:
		g.index(e, d)
	case *callExpr:
		at := g.call(e, 1)
		g.emit(instr{op: opMove, a: d, b: uint8(at)})
	case *functionExpr:
		g.protos = append(g.protos, compileFunction(e.fn, g.chunk, g.traced))
		g.emit(instr{op: opClosure, a: d, x: int32(len(g.protos) - 1)})
	case *unaryExpr:
		r := g.reg(e.operand)
		g.line = e.line
		g.note(r, e.operand)
		g.emit(instr{op: unaryOps[e.op], a: d, b: uint8(r)})
	case *binaryExpr:
		g.binary(e, d)
	case *concatExpr:
		for _, part := range e.parts {
			g.push(part)
		}
		g.line = e.line
		for i, part := range e.parts {
			g.note(base+i, part)
		}
		g.emit(instr{op: opConcat, a: d, b: uint8(base), c: uint8(len(e.parts))})
	case *tableExpr:
		g.table(e, dst)
	case *varargExpr:
		g.emit(instr{op: opVararg, a: uint8(base), b: 2})
		g.alloc()
		g.emit(instr{op: opMove, a: d, b: uint8(base)})
	case *parenExpr:
		g.into(e.inner, dst)
	}
}

var unaryOps = map[token]opcode{'-': opNeg, tokNot: opNot, '#': opLen}

// push evaluates an expression into the next register.
func (g *generator) push(e expr) int {
	if p, ok := e.(*parenExpr); ok {
		return g.push(p.inner)
	}
	if c, ok := e.(*callExpr); ok {
		at := g.call(c, 1)
		g.free = at
		return g.alloc()
	}
	r := g.alloc()
	g.into(e, r)
	return r
}

// reg returns a register that holds an expression's value: a local variable's own register, or the next free one.
func (g *generator) reg(e expr) int {
	if v := g.local(e); v != nil && !v.captured {
		return v.reg
	}
	return g.push(e)
}

// local returns the variable of the current function that an expression consists of, or nil.
func (g *generator) local(e expr) *local {
	switch e := e.(type) {
	case *parenExpr:
		return g.local(e.inner)
	case *nameExpr:
		if e.local != nil && e.local.owner == g.fn {
			return e.local
		}
	}
	return nil
}

func (g *generator) variable(e *nameExpr, dst uint8) {
	switch v := e.local; {
	case v == nil:
		g.line = e.line
		g.emit(instr{op: opGetGlobal, a: dst, x: g.constant(String(e.name))})
	case v.owner != g.fn:
		g.emit(instr{op: opGetUp, a: dst, b: uint8(g.fn.upvalue(v))})
	case v.captured:
		g.emit(instr{op: opGetCell, a: dst, b: uint8(v.reg)})
	case v.reg != int(dst):
		g.emit(instr{op: opMove, a: dst, b: uint8(v.reg)})
	}
}

func (g *generator) index(e *indexExpr, dst uint8) {
	if k, ok := e.key.(*constant); ok {
		if k.val.isString() {
			object := g.reg(e.object)
			g.line = e.line
			g.note(object, e.object)
			g.emit(instr{op: opGetField, a: dst, b: uint8(object), x: g.constant(k.val)})
			return
		}
		if n, ok := smallInt(k.val); ok {
			object := g.reg(e.object)
			g.line = e.line
			g.note(object, e.object)
			g.emit(instr{op: opGetInt, a: dst, b: uint8(object), x: n})
			return
		}
	}
	object, key := g.operands(e.object, e.key)
	g.line = e.line
	g.note(object, e.object)
	g.emit(instr{op: opGet, a: dst, b: uint8(object), c: uint8(key)})
}

// smallInt is the positive integer that v is.
func smallInt(v Value) (int32, bool) {
	if !v.isNumber() {
		return 0, false
	}
	f := v.float()
	return int32(f), f >= 1 && f < 1<<30 && f == float64(int32(f))
}

// call emits a call with want results, or all if want is negative, and returns the first result register.
func (g *generator) call(e *callExpr, want int) int {
	base := g.free
	if e.method == "" {
		g.push(e.function)
	} else {
		object := g.reg(e.function)
		g.free = base
		g.alloc()
		g.alloc()
		g.line = e.line
		g.note(object, e.function)
		g.emit(instr{op: opSelf, a: uint8(base), b: uint8(object), x: g.constant(String(e.method))})
	}
	count, open := g.list(e.args, -1)
	if e.method != "" {
		count++
	}
	g.line = e.line
	if e.method == "" {
		g.note(base, e.function)
	} else {
		g.notes = append(g.notes, note{g.here(), uint8(base), "method", e.method})
	}
	in := instr{op: opCall, a: uint8(base), b: uint8(count + 1), c: uint8(want + 1)}
	if open {
		in.b = 0
	}
	g.emit(in)
	g.free = base
	for range want {
		g.alloc()
	}
	return base
}

// list evaluates expressions into the next registers, adjusted to want values unless want is negative. It returns the
// number of registers filled. open reports that want is negative and the last expression yields a variable number of
// values.
func (g *generator) list(exprs []expr, want int) (count int, open bool) {
	for i, e := range exprs {
		if i < len(exprs)-1 || !isMultiValue(e) {
			g.push(e)
			if want >= 0 && i >= want { // evaluated for its effects
				g.free--
			}
			continue
		}
		missing := want - i
		if want < 0 {
			missing = -1
		} else if missing < 0 {
			missing = 0
		}
		if c, ok := e.(*callExpr); ok {
			g.call(c, missing)
		} else {
			g.emit(instr{op: opVararg, a: uint8(g.free), b: uint8(missing + 1)})
			for range missing {
				g.alloc()
			}
		}
		return max(want, i), want < 0
	}
	if n := len(exprs); n < want {
		first := g.free
		for range want - n {
			g.alloc()
		}
		g.emit(instr{op: opNil, a: uint8(first), b: uint8(g.free - 1)})
	}
	return max(want, len(exprs)), false
}

// isMultiValue reports whether an expression can yield any number of values.
func isMultiValue(e expr) bool {
	switch e.(type) {
	case *callExpr, *varargExpr:
		return true
	}
	return false
}

const listFlush = 50

func (g *generator) table(e *tableExpr, dst int) {
	t := dst
	if len(e.list) > 0 && dst != g.free-1 { // the values must follow the table's register
		t = g.alloc()
	}
	g.line = e.line
	fixed := len(e.list)
	open := fixed > 0 && isMultiValue(e.list[fixed-1]) &&
		(len(e.fields) == 0 || e.fields[len(e.fields)-1].before < fixed)
	if open { // the final item yields a variable number of values
		fixed--
	}
	g.emit(instr{op: opTable, a: uint8(t), b: uint8(min(len(e.fields), 255)), x: int32(fixed)})
	pending, done, next := 0, 0, 0
	flush := func(open bool) {
		b := uint8(pending)
		if open {
			b = 255
		}
		g.emit(instr{op: opSetList, a: uint8(t), b: b, x: int32(done)})
		done, pending = done+pending, 0
		g.free = t + 1
	}
	for i := 0; i <= len(e.list); i++ {
		for ; next < len(e.fields) && e.fields[next].before == i; next++ {
			g.field(t, e.fields[next])
		}
		if i == len(e.list) {
			break
		}
		if open && i == fixed {
			g.list(e.list[i:], -1)
			flush(true)
			continue
		}
		g.push(e.list[i])
		pending++
		if pending == listFlush {
			flush(false)
		}
	}
	if pending > 0 {
		flush(false)
	}
	if t != dst {
		g.emit(instr{op: opMove, a: uint8(dst), b: uint8(t)})
	}
}

func (g *generator) field(t int, f field) {
	base := g.free
	if k, ok := f.key.(*constant); ok && k.val.isString() {
		v := g.reg(f.val)
		g.emit(instr{op: opSetField, a: uint8(t), c: uint8(v), x: g.constant(k.val)})
	} else {
		k := g.reg(f.key)
		v := g.reg(f.val)
		g.emit(instr{op: opSet, a: uint8(t), b: uint8(k), c: uint8(v)})
	}
	g.free = base
}
