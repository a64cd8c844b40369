package script

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
)

// interp is a Lua interpreter with the libraries that Redis provides to scripts.
type interp struct {
	state     *lua.State
	memory    int                               // limit on a script's memory and on the size of its result
	libraries map[*Library]map[string]lua.Value // functions of the libraries loaded here
	json      jsonConfig
	arguments mem.Strings // memory for the keys and arguments of calls

	dedicated bool // dedicated to one stateful library

	debugger *debugger // nil in most runs

	call          *Call
	proto         uint8     // RESP version of the replies to redis.call
	aborted       bool      // the host aborted the script
	quotaExceeded bool      // the result exceeds Call.Quota
	arena         *ArgArena // holds the arguments of this run's commands
}

func (e *Engine) newInterp() *interp {
	w := &interp{state: lua.NewState(e.memory), memory: e.memory, libraries: map[*Library]map[string]lua.Value{}}
	s := w.state
	s.Share(e.budget)
	s.OpenLibraries()
	s.Globals.SetString(s, "pcall", s.NewNative("pcall", pcall))
	w.openRedis()
	w.openJSON(s.Library("cjson", nil))
	openMessagePack(s)
	s.Library("struct", structFunctions)
	s.Library("bit", bitFunctions)
	s.Library("os", lua.Functions{"clock": osClock})
	missing := s.NewTable(0, 1)
	missing.SetString(s, "__index", s.NewNative("__index", missingGlobal))
	s.Globals.SetMetatable(missing)
	s.LockGlobals()
	return w
}

// missingGlobal is called when a script reads an undefined global.
func missingGlobal(t *lua.Thread, args []lua.Value) []lua.Value {
	name, ok := args[1].AsString()
	if !ok {
		t.Errorf("Second argument to luaProtectedTableError must be a string or number")
	}
	t.Errorf("Script attempted to access nonexistent global variable '%s'", name)
	return nil
}

// pcall is like Lua's pcall, but returns a command's error as its text instead of a table.
func pcall(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		args = []lua.Value{lua.True} // Redis has true in that stack slot, and fails to call it
	}
	results, err := t.Try(args[0], args[1:]...)
	var luaErr lua.Error
	if !errors.As(err, &luaErr) {
		return append([]lua.Value{lua.True}, results...)
	}
	v := luaErr.Value
	if e := v.AsTable(); e != nil {
		if text := e.GetString("err"); text.Kind() == lua.KindString || text.Kind() == lua.KindNumber {
			v = text
		}
	}
	return t.Return2(lua.False, v)
}

func (w *interp) begin(c *Call) {
	if w.call != nil { // otherwise reset has already renewed it
		w.state.Renew()
	}
	w.call, w.proto, w.aborted, w.quotaExceeded = c, 2, false, false
	w.state.SetSeed(c.Seed)
	w.json = defaultJSON
	w.arena = c.Arena
	if w.arena == nil {
		w.arena = &ArgArena{}
	}
}

// reset releases the state of the last run.
func (w *interp) reset() {
	w.state.Resume()
	w.state.Renew()
	if !w.state.Globals.GetString("KEYS").IsNil() {
		w.state.Globals.SetString(w.state, "KEYS", lua.Nil)
		w.state.Globals.SetString(w.state, "ARGV", lua.Nil)
	}
	w.call, w.arena = nil, nil
}

// list makes a table of strings.
func (w *interp) list(items [][]byte) lua.Value {
	t := w.state.NewTable(len(items), 0)
	total := 0
	for _, b := range items {
		total += len(b)
	}
	w.state.Reserve(total)
	for i, b := range items {
		t.SetInt(w.state, i+1, lua.String(w.arguments.Of(b)))
	}
	return lua.TableValue(t)
}

// reply appends the outcome of a run, and reports whether the script was aborted.
func (w *interp) reply(b []byte, result lua.Value, err error, name string) (reply []byte, ended bool) {
	if w.aborted {
		return b, true
	}
	out := resp.Writer{Buf: b, Proto: w.call.Proto}
	if err == nil {
		r := results{w: w, out: &out, start: len(b)}
		text := r.write(result)
		if text == "" {
			return out.Buf, false
		}
		out.Buf, err = b, cmp.Or(w.state.Stopped(), &lua.Stopped{Text: text})
	}
	out.Error(failure(err, name))
	_, ended = errors.AsType[*lua.Stopped](err)
	return out.Buf, ended
}

// failure formats an error that ends a script, with the script's name and the source position.
func failure(err error, name string) string {
	var text, source string
	var line int
	var stopped *lua.Stopped
	var luaErr lua.Error
	switch {
	case errors.As(err, &stopped):
		text, source, line = "ERR "+stopped.Text, stopped.Source, stopped.Line
	case errors.As(err, &luaErr):
		text, source, line = errorText(luaErr.Value), luaErr.Source, luaErr.Line
	}
	switch {
	case source != "":
	case stopped != nil: // stopped before it started
		return fmt.Sprintf("%s script: %s.", text, name)
	default:
		return text
	}
	return fmt.Sprintf("%s script: %s, on %s:%d.", text, name, source, line)
}

// errorText returns the text of an error value: a table's err field, or any other value prefixed with ERR.
func errorText(v lua.Value) string {
	t := v.AsTable()
	if t == nil {
		if s, ok := v.AsString(); ok {
			return "ERR " + s
		}
		return "ERR " + v.Kind().String()
	}
	if s, ok := t.GetString("err").AsString(); ok {
		return strings.Trim(s, "\r\n")
	}
	return "ERR unknown error"
}
