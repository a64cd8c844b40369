package lua

import "slices"

// expr is an expression. Its depth is how many are nested in it, which bounds what compiling takes.
type expr interface{ level() int }

type depth int

func (d depth) level() int { return int(d) }

type (
	// constant is nil, a boolean, a number or a string.
	constant struct {
		depth
		val Value
	}
	// nameExpr is a variable: a local one of this function or of one around it, or a global when local is nil.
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
	// callExpr is a call; with a method's name its object is the first argument.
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
		list   []expr // of all items in their order those without a key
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

// field is an item of a table with a key. before tells how many items without one stand before it.
type field struct {
	key, val expr
	before   int
}

// local is a local variable.
type local struct {
	name     string
	owner    *function
	captured bool // by a function inside its scope, so that it lives in a cell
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
		blocks [][]stat // one more than conds with an else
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
	// localFunction is local function f, which knows itself.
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

// function is the text of a function.
type function struct {
	parent          *function
	params          []*local
	vararg          bool   // takes ...
	dots            bool   // has ... in its body
	arg             *local // the table that a function with ... has when it does not use that
	body            []stat
	firstLine, last int
	upvalues        []*local // of functions around it that it uses
	active          int      // local variables in scope while parsing
}

// upvalue is the index of a variable of a function around f.
func (f *function) upvalue(v *local) int {
	if i := slices.Index(f.upvalues, v); i >= 0 {
		return i
	}
	f.upvalues = append(f.upvalues, v)
	return len(f.upvalues) - 1
}
