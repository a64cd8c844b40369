package lua

import "fmt"

// Return returns one result of a native function.
func (t *Thread) Return(v Value) []Value {
	t.results[0] = v
	return t.results[:1]
}

// Return2 returns two results of a native function.
func (t *Thread) Return2(v, w Value) []Value {
	t.results[0], t.results[1] = v, w
	return t.results[:2]
}

// arg returns argument i, counting from 0, or nil if it is missing.
func arg(args []Value, i int) Value {
	if i < len(args) {
		return args[i]
	}
	return Nil
}

// ArgError raises an error for argument i, counting from 0.
func (t *Thread) ArgError(i int, format string, args ...any) {
	name := "?"
	why := fmt.Sprintf(format, args...)
	if f := t.frame.prev; f != nil && f.fn != nil && f.fn.proto != nil {
		if in := f.fn.proto.code[f.pc-1]; in.op == opCall || in.op == opTail {
			if n := t.named(f, int(in.a)); n != nil {
				name = n.name
				if n.kind == "method" {
					i--
					if i < 0 {
						t.Errorf("calling '%s' on bad self (%s)", name, why)
					}
				}
			}
		}
	}
	t.Errorf("bad argument #%d to '%s' (%s)", i+1, name, why)
}

// TypeError raises an error for argument i having the wrong type.
func (t *Thread) TypeError(args []Value, i int, want string) {
	got := "no value"
	if i < len(args) {
		got = args[i].Kind().String()
	}
	t.ArgError(i, "%s expected, got %s", want, got)
}

// CheckAny returns argument i, which must be present.
func (t *Thread) CheckAny(args []Value, i int) Value {
	if i >= len(args) {
		t.ArgError(i, "value expected")
	}
	return args[i]
}

// CheckString returns argument i, a string or number.
func (t *Thread) CheckString(args []Value, i int) string {
	s, ok := arg(args, i).AsString()
	if !ok {
		t.TypeError(args, i, "string")
	}
	return s
}

// CheckNumber returns argument i, a number or a string that reads as one.
func (t *Thread) CheckNumber(args []Value, i int) float64 {
	f, ok := arg(args, i).AsNumber()
	if !ok {
		t.TypeError(args, i, "number")
	}
	return f
}

// CheckInt returns argument i as C's int.
func (t *Thread) CheckInt(args []Value, i int) int { return int(int32(toInt(t.CheckNumber(args, i)))) }

// OptInt is CheckInt for an argument that may be missing or nil.
func (t *Thread) OptInt(args []Value, i, missing int) int {
	if arg(args, i).IsNil() {
		return missing
	}
	return t.CheckInt(args, i)
}

// optInteger returns argument i as C's ptrdiff_t, which positions in strings are. It may be missing or nil.
func (t *Thread) optInteger(args []Value, i, missing int) int {
	if arg(args, i).IsNil() {
		return missing
	}
	return toInt(t.CheckNumber(args, i))
}

// CheckTable returns argument i, a table.
func (t *Thread) CheckTable(args []Value, i int) *Table {
	table := arg(args, i).AsTable()
	if table == nil {
		t.TypeError(args, i, "table")
	}
	return table
}

func (t *Thread) checkFunction(args []Value, i int) Value {
	v := arg(args, i)
	if v.Kind() != KindFunction {
		t.TypeError(args, i, "function")
	}
	return v
}

// Tick aborts the script if Stop was called. Long-running native functions call it periodically.
func (t *Thread) Tick() {
	if t.State.stop.Load() != nil {
		t.abortStopped()
	}
}

// Functions maps names to the native functions of a library.
type Functions map[string]Native

// Register puts functions into a table.
func (s *State) Register(table *Table, functions Functions) {
	for _, name := range sortedNames(functions) {
		table.SetString(s, name, s.NewNative(name, functions[name]))
	}
}
