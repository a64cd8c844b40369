package lua

// priorities holds the left and right precedence of the binary operators.
var priorities = map[token][2]int{
	'+': {6, 6}, '-': {6, 6}, '*': {7, 7}, '/': {7, 7}, '%': {7, 7}, '^': {10, 9}, tokConcat: {5, 4},
	tokNe: {3, 3}, tokEq: {3, 3}, '<': {3, 3}, tokLe: {3, 3}, '>': {3, 3}, tokGe: {3, 3}, tokAnd: {2, 2}, tokOr: {1, 1},
}

const unaryPriority = 8

func (p *parser) exprs() []expr {
	list := []expr{p.expr()}
	for p.accept(',') {
		list = append(list, p.expr())
	}
	return list
}

func (p *parser) expr() expr { return p.binary(0) }

// binary parses an expression whose operators have a precedence greater than above.
func (p *parser) binary(above int) expr {
	p.enter()
	defer func() { p.levels-- }()
	var left expr
	line := p.line
	switch op := p.tok; op {
	case tokNot, '-', '#':
		p.next()
		left = unary(op, p.binary(unaryPriority), line)
	default:
		left = p.simple()
	}
	for {
		op := p.tok
		priority, ok := priorities[op]
		if !ok || priority[0] <= above {
			return left
		}
		line = p.line
		p.next()
		left = p.join(op, left, p.binary(priority[1]), line)
	}
}

// join builds the binary expression of two operands.
func (p *parser) join(op token, left, right expr, line int) expr {
	if op == tokConcat {
		if chain, ok := right.(*concatExpr); ok {
			chain.parts = append([]expr{left}, chain.parts...)
			chain.depth = p.deeper(left, chain)
			return chain
		}
		return &concatExpr{p.deeper(left, right), []expr{left, right}, line}
	}
	if c, ok := left.(*constant); ok && ((op == tokAnd && c.val.Truth()) || (op == tokOr && !c.val.Truth())) {
		return &parenExpr{p.deeper(right), right}
	}
	if l, r, ok := numbers(left, right); ok {
		if f, ok := fold(op, l, r); ok {
			return &constant{val: Number(f)}
		}
	}
	return &binaryExpr{p.deeper(left, right), op, left, right, line}
}

func (p *parser) deeper(exprs ...expr) depth {
	maxVal := 0
	for _, e := range exprs {
		maxVal = max(maxVal, e.level())
	}
	if maxVal >= maxChain {
		p.fail("chunk has too many syntax levels", 0)
	}
	return depth(maxVal + 1)
}

func numbers(left, right expr) (l, r float64, ok bool) {
	a, ok1 := left.(*constant)
	b, ok2 := right.(*constant)
	if !ok1 || !ok2 || !a.val.isNumber() || !b.val.isNumber() {
		return 0, 0, false
	}
	return a.val.float(), b.val.float(), true
}

// fold folds constant arithmetic. Division by zero and NaN results are left to run time.
func fold(op token, l, r float64) (f float64, ok bool) {
	switch op {
	case '+':
		f = l + r
	case '-':
		f = l - r
	case '*':
		f = l * r
	case '/', '%':
		if r == 0 {
			return 0, false
		}
		f = l / r
		if op == '%' {
			f = modulo(l, r)
		}
	case '^':
		f = power(l, r)
	default:
		return 0, false
	}
	return f, f == f
}

func unary(op token, operand expr, line int) expr {
	if c, ok := operand.(*constant); ok {
		switch {
		case op == '-' && c.val.isNumber():
			return &constant{val: Number(-c.val.float())}
		case op == tokNot:
			return &constant{val: Bool(!c.val.Truth())}
		}
	}
	return &unaryExpr{depth(operand.level() + 1), op, operand, line}
}

func (p *parser) simple() expr {
	var e expr
	switch p.tok {
	case tokNumber:
		e = &constant{val: Number(p.num)}
	case tokString:
		e = &constant{val: String(p.str)}
	case tokNil:
		e = &constant{}
	case tokTrue:
		e = &constant{val: True}
	case tokFalse:
		e = &constant{val: False}
	case tokDots:
		if !p.fn.vararg {
			p.fail("cannot use '...' outside a vararg function", p.tok)
		}
		p.fn.dots = true
		e = &varargExpr{}
	case '{':
		return p.table()
	case tokFunction:
		line := p.line
		p.next()
		return p.functionBody(false, line)
	default:
		return p.suffixed()
	}
	p.next()
	return e
}

// primary is a name or an expression in parentheses.
func (p *parser) primary() expr {
	switch p.tok {
	case '(':
		line := p.line
		p.next()
		e := p.expr()
		p.closing(')', '(', line)
		switch e.(type) {
		case *callExpr, *varargExpr:
			return &parenExpr{depth(e.level() + 1), e}
		case *nameExpr, *indexExpr, *concatExpr: // a value, neither a target nor part of a chain
			return &parenExpr{depth(e.level() + 1), e}
		}
		return e
	case tokName:
		return p.resolve(p.name())
	}
	p.fail("unexpected symbol", p.tok)
	return nil
}

// suffixed parses a primary expression followed by indexes, fields and calls.
func (p *parser) suffixed() expr {
	e := p.primary()
	for {
		line := p.line
		switch p.tok {
		case '.':
			p.next()
			e = &indexExpr{p.deeper(e), e, &constant{val: String(p.name())}, line}
		case '[':
			p.next()
			key := p.expr()
			p.expect(']')
			e = &indexExpr{p.deeper(e, key), e, key, line}
		case ':':
			p.next()
			method := p.name()
			e = p.call(e, method, line)
		case '(', tokString, '{':
			e = p.call(e, "", line)
		default:
			return e
		}
	}
}

func (p *parser) call(f expr, method string, line int) expr {
	var args []expr
	switch p.tok {
	case tokString:
		args = []expr{&constant{val: String(p.str)}}
		p.next()
	case '{':
		args = []expr{p.table()}
	case '(':
		if p.line != p.lastLine {
			p.fail("ambiguous syntax (function call x new statement)", p.tok)
		}
		open := p.line
		p.next()
		if p.tok != ')' {
			args = p.exprs()
		}
		p.closing(')', '(', open)
	default:
		p.fail("function arguments expected", p.tok)
	}
	return &callExpr{p.deeper(append(args, f)...), f, method, args, line}
}

func (p *parser) table() expr {
	t := &tableExpr{line: p.line}
	p.expect('{')
	for p.tok != '}' {
		switch {
		case p.tok == '[':
			p.next()
			key := p.expr()
			p.expect(']')
			p.expect('=')
			t.fields = append(t.fields, field{key, p.expr(), len(t.list)})
		case p.tok == tokName && p.peek() == '=':
			key := &constant{val: String(p.name())}
			p.next()
			t.fields = append(t.fields, field{key, p.expr(), len(t.list)})
		default:
			t.list = append(t.list, p.expr())
		}
		if !p.accept(',') && !p.accept(';') {
			break
		}
	}
	p.closing('}', '{', t.line)
	for _, e := range t.list {
		t.depth = max(t.depth, p.deeper(e))
	}
	for _, f := range t.fields {
		t.depth = max(t.depth, p.deeper(f.key, f.val))
	}
	return t
}
