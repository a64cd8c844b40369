package lua

import "slices"

// expr is an expression. Its nesting depth is tracked to bound the compiler's recursion.
type expr interface{ level() int }

type depth int

func (d depth) level() int { return int(d) }

type (
	// constant is nil, a boolean, a number or a string.
	constant struct {
		depth
		val Value
	}
	// nameExpr is a variable: a local of this or an enclosing function, or a global if local is nil.
	nameExpr struct {
		depth
		name  string
		local *local
		line  int
	}
	indexExpr struct {
		depth
		object, key expr
		line        int
	}
	// callExpr is a call. If method is set, the object is passed as the first argument.
	callExpr struct {
		depth
		function expr
		method   string
		args     []expr
		line     int
	}
	functionExpr struct {
		depth
		fn *function
	}
	unaryExpr struct {
		depth
		op      token
		operand expr
		line    int
	}
	binaryExpr struct {
		depth
		op          token
		left, right expr
		line        int
	}
	// concatExpr is a chain of ..
	concatExpr struct {
		depth
		parts []expr
		line  int
	}
	tableExpr struct {
		depth
		list   []expr // the items without a key, in order
		fields []field
		line   int
	}
	varargExpr struct{ depth }
	// parenExpr is an expression in parentheses, which has one value.
	parenExpr struct {
		depth
		inner expr
	}
)

// field is a keyed item of a table constructor. before is the number of unkeyed items that precede it.
type field struct {
	key, val expr
	before   int
}

// local is a local variable.
type local struct {
	name     string
	owner    *function
	captured bool // by a closure, so it lives in a cell
	used     bool
	reg      int
}

// stat is a statement. Its line is where it begins.
type stat interface{ at() int }

type line int

func (l line) at() int { return int(l) }

type (
	localStat struct {
		line
		vars []*local
		vals []expr
	}
	assignStat struct {
		line
		targets, vals []expr
	}
	callStat struct {
		line
		call *callExpr
	}
	doStat struct {
		line
		body []stat
	}
	whileStat struct {
		line
		cond expr
		body []stat
	}
	repeatStat struct {
		line
		body []stat
		cond expr
	}
	ifStat struct {
		line
		conds  []expr
		blocks [][]stat // one more than conds if there is an else
	}
	numericFor struct {
		line
		v                 *local
		from, limit, step expr
		body              []stat
	}
	genericFor struct {
		line
		vars []*local
		vals []expr
		body []stat
	}
	// localFunction is "local function f", where f is in scope in its own body.
	localFunction struct {
		line
		v  *local
		fn *functionExpr
	}
	returnStat struct {
		line
		vals []expr
	}
	breakStat struct{ line }
)

// function is the syntax tree of a function.
type function struct {
	parent          *function
	params          []*local
	vararg          bool   // takes ...
	dots            bool   // has ... in its body
	arg             *local // the implicit arg table of a vararg function that does not use ...
	body            []stat
	firstLine, last int
	upvalues        []*local // the variables of enclosing functions that it uses
	active          int      // local variables in scope while parsing
}

// upvalue returns the index of an enclosing function's variable among f's upvalues, adding it if needed.
func (f *function) upvalue(v *local) int {
	if i := slices.Index(f.upvalues, v); i >= 0 {
		return i
	}
	f.upvalues = append(f.upvalues, v)
	return len(f.upvalues) - 1
}
