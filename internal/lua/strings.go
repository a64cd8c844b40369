package lua

import (
	"slices"
	"strings"

	"github.com/kindredkv/kindred/internal/mem"
)

var stringFunctions = Functions{
	"byte": func(t *Thread, args []Value) []Value {
		s := t.CheckString(args, 0)
		from := stringPos(t.optInteger(args, 1, 1), len(s))
		to := min(stringPos(t.optInteger(args, 2, from), len(s)), len(s))
		from = max(from, 1)
		if from > to {
			return nil
		}
		if to-from+1+len(args) > MaxResults {
			t.Errorf("string slice too long")
		}
		if from == to {
			return t.Return(Int(int(s[from-1])))
		}
		results := make([]Value, to-from+1)
		for i := range results {
			results[i] = Int(int(s[from-1+i]))
		}
		return results
	},
	"char": func(t *Thread, args []Value) []Value {
		b := make([]byte, len(args))
		for i := range args {
			c := t.CheckInt(args, i)
			if c != int(byte(c)) {
				t.ArgError(i, "invalid value")
			}
			b[i] = byte(c)
		}
		return t.Return(t.NewString(string(b)))
	},
	"dump": func(t *Thread, args []Value) []Value {
		t.checkFunction(args, 0)
		t.Errorf("unable to dump given function")
		return nil
	},
	"find":   func(t *Thread, args []Value) []Value { return find(t, args, true) },
	"match":  func(t *Thread, args []Value) []Value { return find(t, args, false) },
	"format": format,
	"gmatch": gmatch,
	"gfind":  gmatch,
	"gsub":   gsub,
	"len":    func(t *Thread, args []Value) []Value { return t.Return(Int(len(t.CheckString(args, 0)))) },
	"lower": func(t *Thread, args []Value) []Value {
		return t.mapped(args, func(c byte) byte { return c | upperBit(c) })
	},
	"upper": func(t *Thread, args []Value) []Value {
		return t.mapped(args, func(c byte) byte {
			if c >= 'a' && c <= 'z' {
				return c - ('a' - 'A')
			}
			return c
		})
	},
	"rep": func(t *Thread, args []Value) []Value {
		s, n := t.CheckString(args, 0), t.CheckInt(args, 1)
		if n <= 0 || s == "" {
			return t.Return(String(""))
		}
		if n > maxString/len(s) {
			t.Errorf("string length overflow")
		}
		t.CheckLength(n * len(s))
		b := mem.AppendString(mem.Resize(nil, n*len(s)), s)
		for len(b) < cap(b) {
			t.Tick()
			b = mem.Append(b, b[:min(len(b), cap(b)-len(b))])
		}
		return t.Return(stringOf(b))
	},
	"reverse": func(t *Thread, args []Value) []Value {
		s := t.CheckString(args, 0)
		b := t.bytesOf(s)
		slices.Reverse(b)
		return t.Return(stringOf(b))
	},
	"sub": func(t *Thread, args []Value) []Value {
		s := t.CheckString(args, 0)
		from := max(stringPos(toInt(t.CheckNumber(args, 1)), len(s)), 1)
		to := min(stringPos(t.optInteger(args, 2, -1), len(s)), len(s))
		if from > to {
			return t.Return(String(""))
		}
		return t.Return(t.Substring(s, from-1, to))
	},
}

// upperBit returns the bit that lower-cases c, or 0 if c is not an upper-case letter.
func upperBit(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return 0x20
	}
	return 0
}

func (t *Thread) mapped(args []Value, f func(byte) byte) []Value {
	s := t.CheckString(args, 0)
	b := t.bytesOf(s)
	for i, c := range b {
		b[i] = f(c)
	}
	return t.Return(stringOf(b))
}

// bytesOf returns a copy of s that counts against the limit.
func (t *Thread) bytesOf(s string) []byte {
	t.State.Reserve(len(s))
	return mem.AppendString(mem.Resize(nil, len(s)), s)
}

// stringPos resolves a 1-based string position; a negative one counts from the end.
func stringPos(i, length int) int {
	if i < 0 {
		return max(i+length+1, 0)
	}
	return i
}

// find is string.find and string.match.
func find(t *Thread, args []Value, lvalues bool) []Value {
	s, pattern := t.CheckString(args, 0), t.CheckString(args, 1)
	from := min(max(stringPos(t.optInteger(args, 2, 1), len(s))-1, 0), len(s))
	if lvalues && (arg(args, 3).Truth() || !strings.ContainsAny(pattern, "^$*+?.([%-")) {
		at := t.indexOf(s[from:], pattern)
		if at < 0 {
			return t.Return(Nil)
		}
		return t.Return2(Int(from+at+1), Int(from+at+len(pattern)))
	}
	anchored := strings.HasPrefix(pattern, "^")
	if anchored {
		pattern = pattern[1:]
	}
	m := &matcher{t: t, src: s, pat: pattern}
	for ; from <= len(s); from++ {
		m.level = 0
		if end := m.match(from, 0); end >= 0 {
			if !lvalues {
				return m.all(from, end, true)
			}
			if m.level == 0 {
				return t.Return2(Int(from+1), Int(end))
			}
			return append([]Value{Int(from + 1), Int(end)}, m.all(from, end, false)...)
		}
		if anchored {
			break
		}
	}
	return t.Return(Nil)
}

// indexOf is like strings.Index, but polls for Stop, because the search can take quadratic time for a long text.
func (t *Thread) indexOf(s, text string) int {
	head := text[:min(len(text), 64)]
	for from := 0; from+len(text) <= len(s); from++ {
		at := strings.Index(s[from:], head)
		if at < 0 {
			break
		}
		from += at
		if strings.HasPrefix(s[from:], text) {
			return from
		}
		t.Tick()
	}
	return -1
}

func gmatch(t *Thread, args []Value) []Value {
	s, pattern := t.CheckString(args, 0), t.CheckString(args, 1)
	from := 0
	return t.Return(t.State.NewNative("gmatch", func(t *Thread, _ []Value) []Value {
		m := &matcher{t: t, src: s, pat: pattern}
		for ; from <= len(s); from++ {
			m.level = 0
			if end := m.match(from, 0); end >= 0 {
				start := from
				from = end
				if start == end {
					from++
				}
				return m.all(start, end, true)
			}
		}
		return t.Return(Nil)
	}, String(s), String(pattern)))
}

func gsub(t *Thread, args []Value) []Value {
	s, pattern := t.CheckString(args, 0), t.CheckString(args, 1)
	with := arg(args, 2)
	switch with.Kind() {
	case KindNumber, KindString, KindTable, KindFunction:
	default:
		t.ArgError(2, "string/function/table expected")
	}
	maxVal := t.OptInt(args, 3, len(s)+1)
	anchored := strings.HasPrefix(pattern, "^")
	if anchored {
		pattern = pattern[1:]
	}
	m := &matcher{t: t, src: s, pat: pattern}
	var b []byte
	count, at, kept := 0, 0, 0 // all before kept is in b
	for count < maxVal {
		m.level = 0
		end := m.match(at, 0)
		if end >= 0 {
			count++
			b = m.replace(t.Append(b, s[kept:at]), with, at, end)
			kept = end
		}
		switch {
		case end > at:
			at = end
		case at < len(s):
			at++
		default:
			maxVal = count
		}
		if anchored {
			break
		}
	}
	if count == 0 {
		return t.Return2(String(s), Int(0))
	}
	return t.Return2(t.Finish(t.Append(b, s[kept:])), Int(count))
}

// replace appends the replacement for a match.
func (m *matcher) replace(b []byte, with Value, start, end int) []byte {
	t := m.t
	var v Value
	switch with.Kind() {
	case KindFunction:
		v = t.firstResult(t.Call(with, slices.Clone(m.all(start, end, true))...))
	case KindTable:
		v = t.index(with, m.capture(0, start, end), -1)
	default:
		text, _ := with.AsString()
		if len(text)*(end-start) > longExpansion {
			b = t.Grow(b, len(text)+1+m.expansion(text, end-start))
		}
		return m.expand(b, text, start, end)
	}
	if !v.Truth() {
		return t.Append(b, m.src[start:end])
	}
	s, ok := v.AsString()
	if !ok {
		t.Errorf("invalid replacement value (a %s)", v.Kind())
	}
	return t.Append(b, s)
}

// longExpansion is the worst-case replacement length above which a replacement is measured before it is built.
const longExpansion = 64 << 10

// expansion returns the bytes that references to the match, of the given length, and to its captures add in expand.
func (m *matcher) expansion(text string, length int) (size int) {
	for i := 0; i+1 < len(text); i++ {
		if text[i] != '%' {
			continue
		}
		i++
		switch capture := int(text[i]) - '1'; {
		case capture == -1, capture == 0 && m.level == 0:
			size += length
		case capture >= 0 && capture < min(m.level, 9):
			size += max(0, m.captures[capture].length)
		}
	}
	return size
}

// expand appends text with %0 to %9 replaced by the match and its captures.
func (m *matcher) expand(b []byte, text string, start, end int) []byte {
	for {
		plain, rest, found := strings.Cut(text, "%")
		m.t.Tick()
		b = append(m.t.Grow(b, len(plain)+1), plain...)
		switch {
		case !found:
			return b
		case rest == "":
			return append(b, 0)
		case !isDigit(rest[0]):
			b = append(b, rest[0])
		case rest[0] == '0':
			b = m.t.Append(b, m.src[start:end])
		default:
			s, _ := m.capture(int(rest[0]-'1'), start, end).AsString()
			b = m.t.Append(b, s)
		}
		text = rest[1:]
	}
}
