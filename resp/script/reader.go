package script

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
)

// reader converts a RESP reply to Lua values. The reply comes from the store, so it is well formed.
type reader struct {
	t *lua.Thread
	b []byte
}

// line consumes the remainder of the line.
func (r *reader) line() []byte {
	end := bytes.IndexByte(r.b, '\r')
	line := r.b[:end]
	r.b = r.b[end+2:]
	return line
}

func (r *reader) status() string {
	if line := r.line(); string(line) != "OK" {
		return string(line)
	}
	return "OK" // without allocating
}

func (r *reader) length() int {
	n, _ := strconv.Atoi(string(r.line()))
	return n
}

func (r *reader) bytes(n int) string {
	r.t.State.Reserve(n)
	s := mem.String(r.b[:n])
	r.b = r.b[n+2:]
	return s
}

func (r *reader) value() lua.Value {
	kind := r.b[0]
	r.b = r.b[1:]
	switch kind {
	case '$':
		n := r.length()
		if n < 0 {
			return lua.False
		}
		return lua.String(r.bytes(n))
	case ':':
		line := r.line()
		n, _ := strconv.ParseInt(string(line), 10, 64)
		return lua.Number(float64(n))
	case '+':
		return r.single("ok", r.t.NewString(r.status()))
	case '-':
		return r.errorReply()
	case '*':
		return r.array()
	case '_':
		r.line()
		return lua.Nil
	case '#':
		return lua.Bool(string(r.line()) == "t")
	case ',':
		f, _ := lua.ParseNumber(string(r.line()))
		return r.single("double", lua.Number(f))
	case '(':
		return r.single("big_number", lua.String(string(r.line())))
	case '=':
		return r.verbatim()
	case '%':
		return r.pairs()
	case '~':
		return r.set()
	case '|': // attributes: scripts do not see them
		for range 2 * r.length() {
			r.value()
		}
		return r.value()
	}
	panic("script: a reply of an unknown type: " + string(kind))
}

// single returns a table with one field.
func (r *reader) single(name string, v lua.Value) lua.Value {
	t := r.t.State.NewTable(0, 1)
	t.SetString(r.t.State, name, v)
	return lua.TableValue(t)
}

func (r *reader) errorReply() lua.Value {
	text := string(r.line())
	if !strings.Contains(text, " ") {
		text = "ERR " + text
	}
	e := errorTable(r.t, text)
	e.AsTable().SetString(r.t.State, "ignore_error_stats_update", lua.True)
	return e
}

func (r *reader) array() lua.Value {
	n := r.length()
	if n < 0 {
		return lua.False
	}
	size := 0 // the array size that n separate appends would produce
	if n > 0 {
		for size = 1; size < n; size *= 2 {
		}
	}
	t := r.t.State.NewTable(size, 0)
	for i := range n {
		t.SetInt(r.t.State, i+1, r.value())
	}
	return lua.TableValue(t)
}

func (r *reader) pairs() lua.Value {
	t := r.t.State.NewTable(0, 0)
	for range r.length() {
		key := r.value()
		if v := r.value(); !key.IsNil() {
			t.Set(r.t.State, key, v)
		}
	}
	return r.single("map", lua.TableValue(t))
}

func (r *reader) set() lua.Value {
	t := r.t.State.NewTable(0, 0)
	for range r.length() {
		if member := r.value(); !member.IsNil() {
			t.Set(r.t.State, member, lua.True)
		}
	}
	return r.single("set", lua.TableValue(t))
}

func (r *reader) verbatim() lua.Value {
	s := r.bytes(r.length())
	t := r.t.State.NewTable(0, 0)
	t.SetString(r.t.State, "string", lua.String(s[4:]))
	t.SetString(r.t.State, "format", lua.String(s[:3]))
	return r.single("verbatim_string", lua.TableValue(t))
}
