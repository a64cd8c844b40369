package lua

// arithmetic maps each operator to its opcodes for a register and for a constant right operand.
var arithmetic = map[token][2]opcode{
	'+': {opAdd, opAddK}, '-': {opSub, opSubK}, '*': {opMul, opMulK}, '/': {opDiv, opDivK},
	'%': {opMod, opModK}, '^': {opPow, opPowK},
}

func (g *generator) binary(e *binaryExpr, dst uint8) {
	ops, ok := arithmetic[e.op]
	if !ok {
		g.truth(e, dst)
		return
	}
	if k, ok := e.right.(*constant); ok && k.val.isNumber() {
		left := g.reg(e.left)
		g.line = e.line
		g.note(left, e.left)
		g.emit(instr{op: ops[1], a: dst, b: uint8(left), x: g.constant(k.val)})
		return
	}
	left, right := g.operands(e.left, e.right)
	g.line = e.line
	g.note(left, e.left)
	g.note(right, e.right)
	g.emit(instr{op: ops[0], a: dst, b: uint8(left), c: uint8(right)})
}

// operands evaluates two operands into registers. A local variable on the left is read last, because Lua reads it when
// the operator runs, after the right operand may have changed it.
func (g *generator) operands(left, right expr) (l, r int) {
	if g.local(left) != nil {
		r = g.reg(right)
		return g.reg(left), r
	}
	l = g.reg(left)
	return l, g.reg(right)
}

// truth evaluates and, or and comparisons.
func (g *generator) truth(e *binaryExpr, dst uint8) {
	if e.op == tokAnd || e.op == tokOr {
		g.into(e.left, int(dst))
		sense := uint8(0)
		if e.op == tokOr {
			sense = 1
		}
		end := g.emit(instr{op: opTest, a: dst, b: sense})
		g.into(e.right, int(dst))
		g.patch([]int{end})
		return
	}
	yes := g.jump(e, true)
	g.emit(instr{op: opLoad, a: dst, x: g.constant(False)})
	end := g.emit(instr{op: opJump})
	g.patch(yes)
	g.emit(instr{op: opLoad, a: dst, x: g.constant(True)})
	g.patch([]int{end})
}

// safe reports whether an expression reads all its inputs before writing its destination, so that the destination may
// be one of them.
func safe(e expr) bool {
	switch e := e.(type) {
	case *tableExpr:
		return false
	case *binaryExpr:
		return arithmetic[e.op] != [2]opcode{}
	case *parenExpr:
		return safe(e.inner)
	}
	return true
}

// jump emits jumps that are taken if the expression's truth value equals sense. The caller must patch them.
func (g *generator) jump(e expr, sense bool) []int {
	base := g.free
	defer func() { g.free = base }()
	switch e := e.(type) {
	case *constant:
		if e.val.Truth() == sense {
			return []int{g.emit(instr{op: opJump})}
		}
		return nil
	case *parenExpr:
		return g.jump(e.inner, sense)
	case *unaryExpr:
		if e.op == tokNot {
			return g.jump(e.operand, !sense)
		}
	case *binaryExpr:
		switch e.op {
		case tokAnd, tokOr:
			if (e.op == tokOr) == sense {
				return append(g.jump(e.left, sense), g.jump(e.right, sense)...)
			}
			over := g.jump(e.left, !sense)
			taken := g.jump(e.right, sense)
			g.patch(over)
			return taken
		case tokEq, tokNe, '<', '>', tokLe, tokGe:
			return []int{g.compare(e, sense)}
		}
	}
	r := g.reg(e)
	return []int{g.emit(instr{op: opTest, a: uint8(r), b: bit(sense)})}
}

func bit(b bool) uint8 {
	if b {
		return 1
	}
	return 0
}

// comparisons maps each operator to its opcode for registers, whether the operands are swapped, and its opcode for a
// constant right operand.
var comparisons = map[token]struct {
	op       opcode
	swapped  bool
	constant opcode
}{
	'<': {opLt, false, opLtK}, '>': {opLt, true, opGtK}, tokLe: {opLe, false, opLeK}, tokGe: {opLe, true, opGeK},
	tokEq: {opEq, false, opEqK}, tokNe: {opEq, false, opEqK},
}

func (g *generator) compare(e *binaryExpr, sense bool) int {
	how := comparisons[e.op]
	if e.op == tokNe {
		sense = !sense
	}
	if k, ok := e.right.(*constant); ok && (how.op == opEq || k.val.isNumber()) {
		if i := g.constant(k.val); i < 256 {
			left := g.reg(e.left)
			g.line = e.line
			return g.emit(instr{op: how.constant, a: uint8(left), b: uint8(i), c: bit(sense)})
		}
	}
	left, right := g.operands(e.left, e.right)
	if how.swapped {
		left, right = right, left
	}
	g.line = e.line
	return g.emit(instr{op: how.op, a: uint8(left), b: uint8(right), c: bit(sense)})
}
