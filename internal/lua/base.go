package lua

import (
	"maps"
	"slices"
	"strings"
)

func sortedNames(functions Functions) []string { return slices.Sorted(maps.Keys(functions)) }

// OpenLibraries adds the parts of Lua's standard library that Redis provides to scripts. None of them can access the
// host system.
func (s *State) OpenLibraries() {
	s.Globals.SetString(s, "_G", s.Globals.value())
	s.Globals.SetString(s, "_VERSION", String("Lua 5.1"))
	s.Register(s.Globals, baseFunctions)
	next := s.NewNative("next", baseNext)
	next.function().loop = loopNext
	step := s.NewNative("ipairs", indexStep)
	step.function().loop = loopIndex
	s.Globals.SetString(s, "next", next)
	s.Globals.SetString(s, "pairs", s.NewNative("pairs", func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0).value()
		t.results[0], t.results[1], t.results[2] = next, table, Nil
		return t.results[:3]
	}))
	s.Globals.SetString(s, "ipairs", s.NewNative("ipairs", func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0).value()
		t.results[0], t.results[1], t.results[2] = step, table, Int(0)
		return t.results[:3]
	}))
	for name, functions := range map[string]Functions{
		"string": stringFunctions, "table": tableFunctions, "math": mathFunctions, "coroutine": coroutineFunctions,
	} {
		s.Library(name, functions)
	}
	math := s.Globals.GetString("math").table()
	math.SetString(s, "pi", Number(pi))
	math.SetString(s, "huge", Number(huge))
	s.strings = s.NewTable(0, 1)
	s.strings.SetString(s, "__index", s.Globals.GetString("string"))
}

// Library makes a global table of functions, and returns it.
func (s *State) Library(name string, functions Functions) *Table {
	table := s.NewTable(0, 0)
	s.Register(table, functions)
	s.Globals.SetString(s, name, table.value())
	return table
}

// Lock makes a table read-only for scripts, recursively including the tables it contains and their metatables.
func (s *State) Lock(table *Table) {
	if table == nil || table.locked {
		return
	}
	table.locked = true
	for _, v := range table.All {
		s.Lock(v.AsTable())
	}
	s.Lock(table.meta)
}

// LockGlobals locks the globals and the metatable of strings.
func (s *State) LockGlobals() {
	s.Lock(s.Globals)
	s.Lock(s.strings)
}

// Metatable returns a table's metatable, or nil.
func (t *Table) Metatable() *Table { return t.meta }

// SetMetatable gives a table a metatable.
func (t *Table) SetMetatable(meta *Table) { t.meta = meta }

var baseFunctions = Functions{
	"assert": func(t *Thread, args []Value) []Value {
		if !t.CheckAny(args, 0).Truth() {
			message := "assertion failed!"
			if len(args) > 1 && !args[1].IsNil() {
				message = t.CheckString(args, 1)
			}
			t.Errorf("%s", message)
		}
		return args
	},
	"collectgarbage": collectGarbage,
	"gcinfo": func(t *Thread, _ []Value) []Value {
		return t.Return(Int(t.State.held() >> 10))
	},
	"error": func(t *Thread, args []Value) []Value {
		v := arg(args, 0)
		if level := t.OptInt(args, 1, 1); level > 0 {
			if s, ok := v.AsString(); ok {
				v = t.NewString(t.where(level) + s)
			}
		}
		t.Throw(v)
		return nil
	},
	"getmetatable": func(t *Thread, args []Value) []Value {
		v := t.CheckAny(args, 0)
		m := t.State.metatable(v)
		if m == nil {
			return t.Return(Nil)
		}
		if p := m.getString(eventMetatable.name, eventMetatable.hash); !p.IsNil() {
			return t.Return(p)
		}
		return t.Return(m.value())
	},
	"setmetatable": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		if k := arg(args, 1).Kind(); k != KindTable && (k != KindNil || len(args) < 2) {
			t.ArgError(1, "nil or table expected")
		}
		if table.meta != nil && !table.meta.getString(eventMetatable.name, eventMetatable.hash).IsNil() {
			t.Errorf("cannot change a protected metatable")
		}
		t.beforeWrite(table)
		t.State.saveTable(table)
		table.meta = args[1].AsTable()
		return args[:1]
	},
	"load":       baseLoad,
	"loadstring": loadString,
	"pcall": func(t *Thread, args []Value) []Value {
		results, err := t.Try(t.CheckAny(args, 0), args[1:]...)
		if err != nil {
			return t.Return2(False, err.(Error).Value)
		}
		return t.prepend(True, results)
	},
	"xpcall": func(t *Thread, args []Value) []Value {
		handler := t.CheckAny(args, 1)
		results, err := t.Try(args[0])
		if err != nil {
			return t.prepend(False, t.Call(handler, err.(Error).Value))
		}
		return t.prepend(True, results)
	},
	"rawequal": func(t *Thread, args []Value) []Value {
		t.CheckAny(args, 0)
		return t.Return(Bool(args[0].equal(t.CheckAny(args, 1))))
	},
	"rawget": func(t *Thread, args []Value) []Value {
		return t.Return(t.CheckTable(args, 0).Get(t.CheckAny(args, 1)))
	},
	"rawset": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		t.CheckAny(args, 1)
		t.CheckAny(args, 2)
		t.rawSet(table, args[1], args[2])
		return args[:1]
	},
	"select": func(t *Thread, args []Value) []Value {
		if v := arg(args, 0); v.isString() && strings.HasPrefix(v.str(), "#") {
			return t.Return(Int(len(args) - 1))
		}
		i := t.CheckInt(args, 0)
		if i < 0 {
			i += len(args)
		}
		if i < 1 {
			t.ArgError(0, "index out of range")
		}
		return args[min(i, len(args)):]
	},
	"tonumber": toNumber,
	"tostring": func(t *Thread, args []Value) []Value {
		v := t.CheckAny(args, 0)
		if f := t.metamethod(v, &eventToString); !f.IsNil() {
			return t.Return(t.firstResult(t.Call(f, v)))
		}
		return t.Return(String(v.text()))
	},
	"type": func(t *Thread, args []Value) []Value {
		return t.Return(String(t.CheckAny(args, 0).Kind().String()))
	},
	"unpack": func(t *Thread, args []Value) []Value {
		table := t.CheckTable(args, 0)
		from := t.OptInt(args, 1, 1)
		to := 0
		if arg(args, 2).IsNil() {
			to = table.Len()
		} else {
			to = t.CheckInt(args, 2)
		}
		if from > to {
			return nil
		}
		if to-from+1+len(args) > MaxResults {
			t.Errorf("too many results to unpack")
		}
		results := make([]Value, to-from+1)
		for i := range results {
			results[i] = table.GetInt(from + i)
		}
		return results
	},
}

// MaxResults bounds how many values a native function may return.
const MaxResults = 8000

// prepend returns first followed by rest.
func (t *Thread) prepend(first Value, rest []Value) []Value {
	if len(rest) < len(t.results) {
		n := copy(t.results[1:], rest)
		t.results[0] = first
		return t.results[:n+1]
	}
	return append([]Value{first}, rest...)
}

func baseNext(t *Thread, args []Value) []Value {
	k, v, ok := t.CheckTable(args, 0).Next(arg(args, 1))
	if !ok {
		t.runtimeError("invalid key to 'next'")
	}
	if k.IsNil() {
		return t.Return(Nil)
	}
	return t.Return2(k, v)
}

func indexStep(t *Thread, args []Value) []Value {
	i := t.CheckInt(args, 1) + 1
	v := t.CheckTable(args, 0).GetInt(i)
	if v.IsNil() {
		return nil
	}
	return t.Return2(Int(i), v)
}

// collectGarbage returns the results that Lua would, but leaves collection to Go.
func collectGarbage(t *Thread, args []Value) []Value {
	option := "collect"
	if !arg(args, 0).IsNil() {
		option = t.CheckString(args, 0)
	}
	switch option {
	case "count":
		return t.Return(Number(float64(t.State.held()) / 1024))
	case "step":
		return t.Return(True)
	case "stop", "restart", "collect":
		return t.Return(Int(0))
	case "setpause", "setstepmul":
		return t.Return(Int(200))
	}
	t.ArgError(0, "invalid option '%s'", option)
	return nil
}

func toNumber(t *Thread, args []Value) []Value {
	base := t.OptInt(args, 1, 10)
	if base == 10 {
		if f, ok := t.CheckAny(args, 0).AsNumber(); ok {
			return t.Return(Number(f))
		}
		return t.Return(Nil)
	}
	s := trimSpace(t.CheckString(args, 0))
	if base < 2 || base > 36 {
		t.ArgError(1, "base out of range")
	}
	if f, ok := parseBase(s, uint64(base)); ok {
		return t.Return(Number(f))
	}
	return t.Return(Nil)
}

func loadString(t *Thread, args []Value) []Value {
	src := t.CheckString(args, 0)
	chunk := src
	if !arg(args, 1).IsNil() {
		chunk = t.CheckString(args, 1)
	}
	return t.load(src, chunk)
}

func (t *Thread) load(src, chunk string) []Value {
	if strings.HasPrefix(src, "\x1bLua") {
		return t.Return2(Nil, String(chunkName(chunk)+": bad header in precompiled chunk"))
	}
	t.State.Reserve(len(src) + min(len(src)/2, maxTokens)*treeBytes)
	p, err := Compile(src, chunk)
	if err != nil {
		return t.Return2(Nil, err.(Error).Value)
	}
	loaded := &loadedChunk{bytes: 2*len(src) + len(chunk)}
	loaded.add(p.main)
	t.State.Reserve(loaded.bytes)
	return t.Return((&Function{proto: p.main, env: t.env}).value())
}

func baseLoad(t *Thread, args []Value) []Value {
	reader := t.checkFunction(args, 0)
	chunk := "=(load)"
	if !arg(args, 1).IsNil() {
		chunk = t.CheckString(args, 1)
	}
	var b []byte
	for {
		v := t.firstResult(t.Call(reader))
		if v.IsNil() {
			break
		}
		s, ok := v.AsString()
		if !ok {
			return t.Return2(Nil, String("reader function must return a string"))
		}
		if s == "" {
			break
		}
		b = t.Append(b, s)
	}
	return t.load(t.Finish(b).str(), chunk)
}
