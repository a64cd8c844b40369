package lua

import "slices"

// A program for a debugger has one more instruction ahead of each line, which calls State.Trace. Other programs pay nothing for that.

// CompileTraced is Compile for a debugger.
func CompileTraced(src, chunk string) (*Program, error) { return compile(src, chunk, true) }

// tracing is what a generator keeps for a debugger.
type tracing struct {
	traced bool
	scope  []*local // those that may be in scope, by their registers
	last   int      // the line of the latest opTrace
}

// declare brings a variable into scope that has got its register.
func (g *generator) declare(v *local) {
	if g.traced {
		g.scope = append(g.scope, v)
	}
}

// trace begins a statement. Variables end when their registers are free.
func (g *generator) trace() {
	g.scope = slices.DeleteFunc(g.scope, func(v *local) bool { return v.reg >= g.free })
	if g.traced && g.line != g.last {
		g.last = g.line
		g.scopes = append(g.scopes, slices.Clone(g.scope))
		g.emit(instr{op: opTrace, x: int32(len(g.scopes) - 1)})
	}
}

// Level is a call of a traced function that is under way.
type Level struct {
	// Name is what its caller calls the function; empty when that is not known.
	Name      string
	Line      int
	Variables []Variable
}

// Variable is a local variable.
type Variable struct {
	Name  string
	Value Value
}

// Levels are the calls that are under way, the innermost first.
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

// variables are those that were in scope when a frame began its present line.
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
