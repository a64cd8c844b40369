package lua

import "slices"

// A program compiled for debugging has an extra instruction before each line, which calls State.Trace. Other programs
// have no overhead.

// CompileTraced is Compile for a debugger.
func CompileTraced(src, chunk string) (*Program, error) { return compile(src, chunk, true) }

// tracing is the generator's state for debug information.
type tracing struct {
	traced bool
	scope  []*local // variables that may be in scope, in register order
	last   int      // the line of the latest opTrace
}

// declare brings a variable into scope once it has a register.
func (g *generator) declare(v *local) {
	if g.traced {
		g.scope = append(g.scope, v)
	}
}

// trace is called at the start of a statement. Variables whose registers are free go out of scope.
func (g *generator) trace() {
	g.scope = slices.DeleteFunc(g.scope, func(v *local) bool { return v.reg >= g.free })
	if g.traced && g.line != g.last {
		g.last = g.line
		g.scopes = append(g.scopes, slices.Clone(g.scope))
		g.emit(instr{op: opTrace, x: int32(len(g.scopes) - 1)})
	}
}

// Level is an active call of a traced function.
type Level struct {
	// Name is the name by which the function was called, or "" if that is unknown.
	Name      string
	Line      int
	Variables []Variable
}

// Variable is a local variable.
type Variable struct {
	Name  string
	Value Value
}

// Levels returns the active calls, innermost first.
func (t *Thread) Levels() (levels []Level) {
	for f := t.frame; f.fn != nil; f = f.prev {
		if f.fn.proto == nil || f.fn.proto.scopes == nil {
			continue
		}
		l := Level{Line: f.line(), Variables: t.variables(f)}
		if n := t.named(f.prev, f.result-f.prev.base); n != nil && f.tails == 0 {
			l.Name = n.name
		}
		levels = append(levels, l)
	}
	return levels
}

// variables returns the variables in scope at the start of a frame's current line.
func (t *Thread) variables(f *frame) (all []Variable) {
	p := f.fn.proto
	for _, in := range slices.Backward(p.code[:f.pc]) {
		if in.op != opTrace {
			continue
		}
		for _, v := range p.scopes[in.x] {
			value := t.stack[f.base+v.reg]
			if value.Kind() == kindCell {
				value = value.cell().val
			}
			all = append(all, Variable{v.name, value})
		}
		break
	}
	return all
}
