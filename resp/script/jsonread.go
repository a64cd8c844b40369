package script

import (
	"strings"
	"unicode/utf8"

	"github.com/kindredkv/kindred/internal/lua"
)

// jsonToken is a token type, named as in error messages.
type jsonToken string

const (
	jsonObject    jsonToken = "T_OBJ_BEGIN"
	jsonObjectEnd jsonToken = "T_OBJ_END"
	jsonArray     jsonToken = "T_ARR_BEGIN"
	jsonArrayEnd  jsonToken = "T_ARR_END"
	jsonString    jsonToken = "T_STRING"
	jsonNumber    jsonToken = "T_NUMBER"
	jsonBool      jsonToken = "T_BOOLEAN"
	jsonNull      jsonToken = "T_NULL"
	jsonColon     jsonToken = "T_COLON"
	jsonComma     jsonToken = "T_COMMA"
	jsonEnd       jsonToken = "T_END"
)

// jsonPunctuation maps the single-character tokens.
var jsonPunctuation = [256]jsonToken{
	'{': jsonObject, '}': jsonObjectEnd, '[': jsonArray, ']': jsonArrayEnd, ':': jsonColon, ',': jsonComma, 0: jsonEnd,
}

// decoder parses JSON as cjson does, which treats a NUL as the end of the input.
type decoder struct {
	t     *lua.Thread
	c     *jsonConfig
	s     string
	pos   int
	depth int
	steps int

	tok   jsonToken // or the text of an error
	start int
	val   lua.Value
}

func decodeJSON(t *lua.Thread, args []lua.Value, c *jsonConfig) []lua.Value {
	if len(args) != 1 {
		t.ArgError(0, "expected 1 argument")
	}
	d := decoder{t: t, c: c, s: t.CheckString(args, 0)}
	if len(d.s) >= 2 && (d.s[0] == 0 || d.s[1] == 0) {
		t.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	t.Build()
	d.next()
	v := d.value()
	d.next()
	if d.tok != jsonEnd {
		d.fail("the end")
	}
	return t.Return(v)
}

func (d *decoder) fail(expected string) {
	d.t.Errorf("Expected %s but found %s at character %d", expected, string(d.tok), d.start+1)
}

func (d *decoder) char(i int) byte {
	if i < len(d.s) {
		return d.s[i]
	}
	return 0
}

// next reads a token. Invalid input sets tok to an error text, which is reported when the token is used.
func (d *decoder) next() {
	for c := d.char(d.pos); c == ' ' || c == '\t' || c == '\n' || c == '\r'; c = d.char(d.pos) {
		d.pos++
	}
	d.start = d.pos
	c := d.char(d.pos)
	if tok := jsonPunctuation[c]; tok != "" {
		d.tok = tok
		if tok != jsonEnd {
			d.pos++
		}
		return
	}
	rest := d.s[d.pos:]
	switch {
	case c == '"':
		d.text()
	case c == '-' || (c >= '0' && c <= '9'):
		if !d.c.decodeInvalid && nonJSONNumber(rest) {
			d.tok = "invalid number"
			return
		}
		d.number(rest)
	case strings.HasPrefix(rest, "true"):
		d.tok, d.val, d.pos = jsonBool, lua.True, d.pos+4
	case strings.HasPrefix(rest, "false"):
		d.tok, d.val, d.pos = jsonBool, lua.False, d.pos+5
	case strings.HasPrefix(rest, "null"):
		d.tok, d.val, d.pos = jsonNull, lua.Null, d.pos+4
	case d.c.decodeInvalid && strings.IndexByte("+iInN", c) >= 0 && nonJSONNumber(rest):
		d.number(rest)
	default:
		d.tok = "invalid token"
	}
}

// nonJSONNumber reports whether s starts with a number that C accepts but JSON does not.
func nonJSONNumber(s string) bool {
	if s[0] == '+' {
		return true
	}
	s = strings.TrimPrefix(s, "-")
	if s == "" {
		return false
	}
	if s[0] == '0' {
		return len(s) > 1 && (s[1]|0x20 == 'x' || (s[1] >= '0' && s[1] <= '9'))
	}
	return len(s) >= 3 && (strings.EqualFold(s[:3], "inf") || strings.EqualFold(s[:3], "nan"))
}

func (d *decoder) number(rest string) {
	f, n := lua.Strtod(rest)
	if n == 0 {
		d.tok = "invalid number"
		return
	}
	d.tok, d.val, d.pos = jsonNumber, lua.Number(f), d.pos+n
}

// text reads a string.
func (d *decoder) text() {
	d.pos++
	begin := d.pos
	for c := d.char(d.pos); c != '"' && c != '\\' && c != 0; c = d.char(d.pos) {
		d.pos++
	}
	b := []byte(d.s[begin:d.pos])
	for {
		switch c := d.char(d.pos); c {
		case '"':
			d.pos++
			d.tok, d.val = jsonString, d.t.NewString(string(b))
			return
		case 0:
			d.tok, d.start = "unexpected end of string", d.pos
			return
		case '\\':
			var ok bool
			b, ok = d.escape(b)
			if !ok {
				d.start = d.pos
				return
			}
		default:
			b = append(b, c)
			d.pos++
		}
	}
}

func (d *decoder) escape(b []byte) ([]byte, bool) {
	c := d.char(d.pos + 1)
	if c == 'u' {
		r, n := d.unicode()
		if n == 0 {
			d.tok = "invalid unicode escape code"
			return b, false
		}
		d.pos += n
		return appendRune(b, r), true
	}
	if i := strings.IndexByte(`"\/btnfr`, c); i >= 0 {
		d.pos += 2
		return append(b, "\"\\/\b\t\n\f\r"[i]), true
	}
	d.tok = "invalid escape code"
	return b, false
}

// appendRune appends a code point in UTF-8, even if it is a surrogate.
func appendRune(b []byte, r rune) []byte {
	if r >= 0xd800 && r < 0xe000 {
		return append(b, 0xe0|byte(r>>12), 0x80|byte(r>>6)&0xbf, 0x80|byte(r)&0xbf)
	}
	return utf8.AppendRune(b, r)
}

// unicode parses a \u escape or a surrogate pair of them. It also returns their length, or 0 if they are invalid.
func (d *decoder) unicode() (rune, int) {
	high, ok := d.hex4(d.pos + 2)
	if !ok {
		return 0, 0
	}
	if high&0xf800 != 0xd800 {
		return high, 6
	}
	if high&0x400 != 0 || d.char(d.pos+6) != '\\' || d.char(d.pos+7) != 'u' {
		return 0, 0
	}
	low, ok := d.hex4(d.pos + 8)
	if !ok || low&0xfc00 != 0xdc00 {
		return 0, 0
	}
	return high&0x3ff<<10 + low&0x3ff + 0x10000, 12
}

func (d *decoder) hex4(at int) (rune, bool) {
	r := rune(0)
	for i := at; i < at+4; i++ {
		c := d.char(i)
		switch {
		case c >= '0' && c <= '9':
			r = r<<4 | rune(c-'0')
		case c|0x20 >= 'a' && c|0x20 <= 'f':
			r = r<<4 | rune(c|0x20-'a'+10)
		default:
			return 0, false
		}
	}
	return r, true
}

// value parses the value that starts at the current token.
func (d *decoder) value() lua.Value {
	d.steps++
	if d.steps&0xfff == 0 {
		d.t.Tick()
	}
	switch d.tok {
	case jsonString, jsonNumber, jsonBool, jsonNull:
		return d.val
	case jsonObject, jsonArray:
		d.depth++
		if d.depth > min(d.c.decodeDepth, maxJSONDepth) {
			d.t.Errorf("Found too many nested data structures (%d) at character %d", d.depth, d.pos)
		}
		defer func() { d.depth-- }()
		if d.tok == jsonObject {
			return d.object()
		}
		return d.array()
	}
	d.fail("value")
	return lua.Nil
}

func (d *decoder) object() lua.Value {
	s := d.t.State
	t := s.NewTable(0, 0)
	d.next()
	if d.tok == jsonObjectEnd {
		return lua.TableValue(t)
	}
	for {
		if d.tok != jsonString {
			d.fail("object key string")
		}
		key := d.val
		d.next()
		if d.tok != jsonColon {
			d.fail("colon")
		}
		d.next()
		t.Set(s, key, d.value())
		d.next()
		switch d.tok {
		case jsonObjectEnd:
			return lua.TableValue(t)
		case jsonComma:
			d.next()
		default:
			d.fail("comma or object end")
		}
	}
}

func (d *decoder) array() lua.Value {
	s := d.t.State
	t := s.NewTable(0, 0)
	if d.c.markArrays {
		t.SetMetatable(d.arrayMetatable())
	}
	d.next()
	if d.tok == jsonArrayEnd {
		return lua.TableValue(t)
	}
	for i := 1; ; i++ {
		t.SetInt(s, i, d.value())
		d.next()
		switch d.tok {
		case jsonArrayEnd:
			return lua.TableValue(t)
		case jsonComma:
			d.next()
		default:
			d.fail("comma or array end")
		}
	}
}

func (d *decoder) arrayMetatable() *lua.Table {
	s := d.t.State
	meta := s.NewTable(0, 1)
	meta.SetString(s, arrayMark, lua.True)
	s.Lock(meta)
	return meta
}
