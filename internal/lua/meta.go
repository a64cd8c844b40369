package lua

import "github.com/kindredkv/kindred/internal/mem"

// event is the name of a metamethod.
type event struct {
	name Value
	hash uint32
}

func newEvent(name string) event { return event{String(name), stringHash(name)} }

var (
	eventIndex     = newEvent("__index")
	eventNewIndex  = newEvent("__newindex")
	eventCall      = newEvent("__call")
	eventEq        = newEvent("__eq")
	eventLt        = newEvent("__lt")
	eventLe        = newEvent("__le")
	eventLen       = newEvent("__len")
	eventConcat    = newEvent("__concat")
	eventNeg       = newEvent("__unm")
	eventToString  = newEvent("__tostring")
	eventMetatable = newEvent("__metatable")

	// arithmeticEvents are those of opAdd to opPow.
	arithmeticEvents = [...]event{
		newEvent("__add"), newEvent("__sub"), newEvent("__mul"), newEvent("__div"),
		newEvent("__mod"), newEvent("__pow"),
	}
)

// maxMetaLoop limits the length of an __index or __newindex chain.
const maxMetaLoop = 100

func (s *State) metatable(v Value) *Table {
	switch v.Kind() {
	case KindTable:
		return v.table().meta
	case KindString:
		return s.strings
	}
	return nil
}

func (t *Thread) metamethod(v Value, e *event) Value {
	if m := t.State.metatable(v); m != nil {
		return m.getString(e.name, e.hash)
	}
	return Nil
}

// index is o[key]. reg is the register of o, for errors, or -1.
func (t *Thread) index(o, key Value, reg int) Value {
	for range maxMetaLoop {
		var handler Value
		if table := o.AsTable(); table != nil {
			if v := table.Get(key); !v.IsNil() || table.meta == nil || table.meta.noIndex {
				return v
			}
			handler = table.meta.getString(eventIndex.name, eventIndex.hash)
			if handler.IsNil() {
				table.meta.noIndex = true
				return Nil
			}
		} else {
			handler = t.metamethod(o, &eventIndex)
			if handler.IsNil() {
				t.typeError("index", o, reg)
			}
		}
		if handler.Kind() == KindFunction {
			return t.firstResult(t.Call(handler, o, key))
		}
		o, reg = handler, -1
	}
	t.runtimeError("loop in gettable")
	return Nil
}

func (t *Thread) firstResult(results []Value) Value {
	if len(results) == 0 {
		return Nil
	}
	return results[0]
}

// setIndex is o[key] = val.
func (t *Thread) setIndex(o, key, val Value, reg int) {
	for range maxMetaLoop {
		var handler Value
		if table := o.AsTable(); table != nil {
			if table.meta != nil && !table.meta.noNewIndex && table.Get(key).IsNil() {
				handler = table.meta.getString(eventNewIndex.name, eventNewIndex.hash)
				if handler.IsNil() {
					table.meta.noNewIndex = true
				}
			}
			if handler.IsNil() {
				t.rawSet(table, key, val)
				return
			}
		} else {
			handler = t.metamethod(o, &eventNewIndex)
			if handler.IsNil() {
				t.typeError("index", o, reg)
			}
		}
		if handler.Kind() == KindFunction {
			t.Call(handler, o, key, val)
			return
		}
		o, reg = handler, -1
	}
	t.runtimeError("loop in settable")
}

// rawSet sets a key on behalf of a script, without metamethods.
func (t *Thread) rawSet(table *Table, key, val Value) {
	t.beforeWrite(table)
	if key.IsNil() {
		t.runtimeError("table index is nil")
	}
	if key.isNumber() && key.float() != key.float() {
		t.runtimeError("table index is NaN")
	}
	table.Set(t.State, key, val)
}

// beforeWrite must be called before a script modifies a table.
func (t *Thread) beforeWrite(table *Table) {
	if table.locked {
		t.runtimeError("Attempt to modify a readonly table")
	}
}

func (t *Thread) arithmetic(op opcode, x, y Value, xReg, yReg int) Value {
	a, ok1 := x.AsNumber()
	b, ok2 := y.AsNumber()
	if ok1 && ok2 {
		return Number(compute(op, a, b))
	}
	if f := t.eitherMetamethod(x, y, &arithmeticEvents[op-opAdd]); !f.IsNil() {
		return t.firstResult(t.Call(f, x, y))
	}
	if ok1 {
		x, xReg = y, yReg
	}
	t.typeError("perform arithmetic on", x, xReg)
	return Nil
}

func (t *Thread) eitherMetamethod(x, y Value, e *event) Value {
	if f := t.metamethod(x, e); !f.IsNil() {
		return f
	}
	return t.metamethod(y, e)
}

func (t *Thread) negative(x Value, reg int) Value {
	if f, ok := x.AsNumber(); ok {
		return Number(-f)
	}
	if f := t.metamethod(x, &eventNeg); !f.IsNil() {
		return t.firstResult(t.Call(f, x, x))
	}
	t.typeError("perform arithmetic on", x, reg)
	return Nil
}

func (t *Thread) length(x Value, reg int) Value {
	switch x.Kind() {
	case KindTable:
		return Int(x.table().Len())
	case KindString:
		return Int(len(x.str()))
	}
	if f := t.metamethod(x, &eventLen); !f.IsNil() {
		return t.firstResult(t.Call(f, x))
	}
	t.typeError("get length of", x, reg)
	return Nil
}

// concat concatenates the n values at stack index at, from right to left.
func (t *Thread) concat(at, n int) Value {
	for n > 1 {
		parts := t.stack[at : at+n]
		texts, from := 0, n
		for from > 0 && (parts[from-1].isNumber() || parts[from-1].isString()) {
			from--
			texts++
		}
		if texts >= 2 {
			parts[from] = t.join(parts[from:])
			n = from + 1
			continue
		}
		x, y := parts[n-2], parts[n-1]
		f := t.eitherMetamethod(x, y, &eventConcat)
		if f.IsNil() {
			reg := at + n - 2 - t.frame.base
			if x.isNumber() || x.isString() {
				x, reg = y, reg+1
			}
			t.typeError("concatenate", x, reg)
		}
		v := t.firstResult(t.Call(f, x, y))
		t.stack[at+n-2] = v
		n--
	}
	return t.stack[at]
}

// join concatenates strings and numbers.
func (t *Thread) join(parts []Value) Value {
	total := 0
	for i, v := range parts {
		if v.isNumber() {
			parts[i] = String(formatNumber(v.float()))
		}
		total += len(parts[i].str())
	}
	t.CheckLength(total)
	b := mem.Resize(nil, total)
	for _, v := range parts {
		b = mem.AppendString(b, v.str())
	}
	return stringOf(b)
}

// equal compares two distinct tables with their __eq metamethod.
func (t *Thread) equal(x, y Value) bool {
	f := t.metamethod(x, &eventEq)
	if f.IsNil() || !f.equal(t.metamethod(y, &eventEq)) {
		return false
	}
	return t.firstResult(t.Call(f, x, y)).Truth()
}

// ordered is x < y or x <= y.
func (t *Thread) ordered(op opcode, x, y Value) bool {
	kx, ky := x.Kind(), y.Kind()
	if kx == ky {
		switch kx {
		case KindNumber:
			return x.float() < y.float() || (op == opLe && x.float() == y.float())
		case KindString:
			if op == opLt {
				return x.str() < y.str()
			}
			return x.str() <= y.str()
		}
		if op == opLe {
			if f := t.metamethod(x, &eventLe); !f.IsNil() && f.equal(t.metamethod(y, &eventLe)) {
				return t.firstResult(t.Call(f, x, y)).Truth()
			}
			if f := t.metamethod(y, &eventLt); !f.IsNil() && f.equal(t.metamethod(x, &eventLt)) {
				return !t.firstResult(t.Call(f, y, x)).Truth()
			}
		} else if f := t.metamethod(x, &eventLt); !f.IsNil() && f.equal(t.metamethod(y, &eventLt)) {
			return t.firstResult(t.Call(f, x, y)).Truth()
		}
	}
	if kx.String() == ky.String() {
		t.runtimeError("attempt to compare two %s values", kx)
	}
	t.runtimeError("attempt to compare %s with %s", kx, ky)
	return false
}

func (t *Thread) compareConstant(op opcode, x, k Value) bool {
	if !x.isNumber() {
		switch op {
		case opLtK:
			return t.ordered(opLt, x, k)
		case opLeK:
			return t.ordered(opLe, x, k)
		case opGtK:
			return t.ordered(opLt, k, x)
		}
		return t.ordered(opLe, k, x)
	}
	a, b := x.float(), k.float()
	switch op {
	case opLtK:
		return a < b
	case opLeK:
		return a <= b
	case opGtK:
		return a > b
	}
	return a >= b
}

// iterate runs one iteration of a generic for loop. The iterators of pairs and ipairs are inlined.
func (t *Thread) iterate(f *frame, r *[window]Value, in instr) bool {
	state := r[in.a : in.a+4 : in.a+4]
	vars := r[in.a+4 : int(in.a)+4+max(3, int(in.c))]
	if fn := state[0].AsFunction(); fn != nil && state[1].isTable() && (fn.loop == loopNext || fn.loop == loopIndex) {
		clear(vars)
		table := state[1].table()
		if fn.loop == loopIndex {
			i := toInt(state[2].float()) + 1
			v := table.GetInt(i)
			vars[0], vars[1], state[2] = Int(i), v, Int(i)
			return !v.IsNil()
		}
		if state[3].IsNil() || !table.follows(int(state[3].float()), state[2]) { // an insert may have moved the key
			at, ok := table.position(state[2])
			if !ok {
				t.runtimeError("invalid key to 'next'")
			}
			state[3] = Int(at)
		}
		k, v, at := table.from(int(state[3].float()))
		vars[0], vars[1], state[2], state[3] = k, v, k, Int(at)
		return !k.IsNil()
	}
	at := f.base + int(in.a) + 4
	copy(vars, state[:3])
	t.invoke(at, 2, int(in.c))
	v := t.stack[at]
	t.stack[at-2] = v
	return !v.IsNil()
}
