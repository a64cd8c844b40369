package script

import (
	"math"

	"github.com/kindredkv/kindred/internal/lua"
)

// jsonConfig holds the cjson settings that scripts can change. Each run starts with the defaults.
type jsonConfig struct {
	sparseConvert           bool // encode excessively sparse arrays as objects instead of failing
	sparseRatio, sparseSafe int
	encodeDepth, precision  int
	invalidNumbers          string // how to encode NaN and infinity; "off" is an error
	keepBuffer              bool
	decodeDepth             int
	decodeInvalid           bool // accept numbers outside JSON, such as 0x10 and inf
	markArrays              bool // give decoded arrays a metatable with arrayMark
}

var defaultJSON = jsonConfig{
	sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, precision: 14, invalidNumbers: "off", keepBuffer: true,
	decodeDepth: 1000, decodeInvalid: true,
}

const (
	// maxJSONDepth limits nesting regardless of a script's settings, as the Lua stack does in Redis.
	maxJSONDepth = 8000
	// shortItem is enough space for any value other than a string, including its punctuation.
	shortItem = 32
	// arrayMark in its metatable makes a table an array, even if it is empty.
	arrayMark = "__is_cjson_array"
)

// openJSON populates the cjson table.
func (w *interp) openJSON(t *lua.Table) {
	s, c := w.state, &w.json
	s.Register(t, lua.Functions{
		"encode": func(t *lua.Thread, args []lua.Value) []lua.Value { return encodeJSON(t, args, c) },
		"decode": func(t *lua.Thread, args []lua.Value) []lua.Value { return decodeJSON(t, args, c) },
		"encode_sparse_array": func(t *lua.Thread, args []lua.Value) []lua.Value {
			args = options(t, args, 3)
			convert := boolOption(t, args, 0, &c.sparseConvert)
			ratio := numberOption(t, args, 1, &c.sparseRatio, 0, math.MaxInt32)
			return []lua.Value{convert, ratio, numberOption(t, args, 2, &c.sparseSafe, 0, math.MaxInt32)}
		},
		"encode_max_depth": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(numberOption(t, options(t, args, 1), 0, &c.encodeDepth, 1, math.MaxInt32))
		},
		"decode_max_depth": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(numberOption(t, options(t, args, 1), 0, &c.decodeDepth, 1, math.MaxInt32))
		},
		"encode_number_precision": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(numberOption(t, options(t, args, 1), 0, &c.precision, 1, 14))
		},
		"encode_keep_buffer": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(boolOption(t, options(t, args, 1), 0, &c.keepBuffer))
		},
		"encode_invalid_numbers": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(invalidNumbers(t, options(t, args, 1), c))
		},
		"decode_invalid_numbers": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(boolOption(t, options(t, args, 1), 0, &c.decodeInvalid))
		},
		"decode_array_with_array_mt": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return t.Return(boolOption(t, options(t, args, 1), 0, &c.markArrays))
		},
		"new": func(t *lua.Thread, _ []lua.Value) []lua.Value {
			other := &interp{state: t.State, json: defaultJSON}
			table := t.State.NewTable(0, 0)
			other.openJSON(table)
			return t.Return(lua.TableValue(table))
		},
	})
	t.SetString(s, "null", lua.Null)
	t.SetString(s, "_NAME", lua.String("cjson"))
	t.SetString(s, "_VERSION", lua.String("2.1.0"))
}

// options checks that there are at most maxArgs arguments, and pads them with nil to that number.
func options(t *lua.Thread, args []lua.Value, maxArgs int) []lua.Value {
	if len(args) > maxArgs {
		t.ArgError(maxArgs, "found too many arguments")
	}
	return append(make([]lua.Value, 0, maxArgs), args...)[:maxArgs]
}

// numberOption sets a numeric option if the argument is given, and returns its value.
func numberOption(t *lua.Thread, args []lua.Value, i int, option *int, minVal, maxVal int) lua.Value {
	if !args[i].IsNil() {
		n := t.CheckInt(args, i)
		if n < minVal || n > maxVal {
			t.ArgError(0, "expected integer between %d and %d", minVal, maxVal)
		}
		*option = n
	}
	return lua.Int(*option)
}

// boolOption is like numberOption for an on/off option.
func boolOption(t *lua.Thread, args []lua.Value, i int, option *bool) lua.Value {
	if !args[i].IsNil() {
		*option = enumArg(t, args, i, "off", "on") == "on"
	}
	return lua.Bool(*option)
}

// enumArg returns an argument that must be one of words. false and true select the first two.
func enumArg(t *lua.Thread, args []lua.Value, i int, words ...string) string {
	if args[i].Kind() == lua.KindBool {
		if args[i].Truth() {
			return words[1]
		}
		return words[0]
	}
	s := t.CheckString(args, i)
	for _, w := range words {
		if s == w {
			return w
		}
	}
	t.ArgError(i, "invalid option '%s'", s)
	return ""
}

func invalidNumbers(t *lua.Thread, args []lua.Value, c *jsonConfig) lua.Value {
	if !args[0].IsNil() {
		c.invalidNumbers = enumArg(t, args, 0, "off", "on", "null")
	}
	if c.invalidNumbers == "null" {
		return lua.String("null")
	}
	return lua.Bool(c.invalidNumbers == "on")
}

// encoder writes JSON.
type encoder struct {
	t     *lua.Thread
	c     *jsonConfig
	b     []byte
	depth int
}

func encodeJSON(t *lua.Thread, args []lua.Value, c *jsonConfig) []lua.Value {
	if len(args) != 1 {
		t.ArgError(0, "expected 1 argument")
	}
	e := encoder{t: t, c: c}
	e.value(args[0])
	return t.Return(t.Finish(e.b))
}

func (e *encoder) fail(v lua.Value, why string) { e.t.Errorf("Cannot serialise %s: %s", v.Kind(), why) }

func (e *encoder) value(v lua.Value) {
	e.t.Tick()
	e.b = e.t.Grow(e.b, shortItem)
	switch v.Kind() {
	case lua.KindString:
		e.text(v.Str())
	case lua.KindNumber:
		e.number(v)
	case lua.KindBool:
		if v.Truth() {
			e.b = append(e.b, "true"...)
		} else {
			e.b = append(e.b, "false"...)
		}
	case lua.KindNil, lua.KindNull:
		e.b = append(e.b, "null"...)
	case lua.KindTable:
		e.depth++
		if e.depth > min(e.c.encodeDepth, maxJSONDepth) {
			e.t.Errorf("Cannot serialise, excessive nesting (%d)", e.depth)
		}
		if meta := v.AsTable().Metatable(); meta != nil && meta.GetString(arrayMark).Truth() {
			e.array(v.AsTable(), v.AsTable().Len())
		} else if n := e.arrayLength(v); n > 0 {
			e.array(v.AsTable(), n)
		} else {
			e.object(v.AsTable())
		}
		e.depth--
	default:
		e.fail(v, "type not supported")
	}
}

func (e *encoder) number(v lua.Value) {
	f := v.Float()
	if f-f != 0 {
		switch {
		case e.c.invalidNumbers == "off":
			e.fail(v, "must not be NaN or Inf")
		case e.c.invalidNumbers == "null":
			e.b = append(e.b, "null"...)
			return
		case f != f:
			e.b = append(e.b, "nan"...)
			return
		}
	}
	e.b = lua.AppendGeneral(e.b, f, e.c.precision, false)
}

// arrayLength returns the largest index of a table whose keys are all positive 32-bit integers and that is not too
// sparse; otherwise it returns 0. For an array it also grows the buffer to fit its strings.
func (e *encoder) arrayLength(v lua.Value) int {
	maxVal, items, size := 0.0, 0, 0
	for k, item := range v.AsTable().All {
		if k.Kind() != lua.KindNumber || k.Float() < 1 || k.Float() != float64(int32(k.Float())) {
			return 0
		}
		maxVal = max(maxVal, k.Float())
		items++
		size += item.StringBytes()
	}
	if e.c.sparseRatio > 0 && maxVal > float64(items*e.c.sparseRatio) && maxVal > float64(e.c.sparseSafe) {
		if !e.c.sparseConvert {
			e.fail(v, "excessively sparse array")
		}
		return 0
	}
	e.b = e.t.Grow(e.b, size+shortItem)
	return int(maxVal)
}

func (e *encoder) array(t *lua.Table, n int) {
	e.b = append(e.b, '[')
	for i := 1; i <= n; i++ {
		if i > 1 {
			e.b = append(e.b, ',')
		}
		e.value(t.GetInt(i))
	}
	e.b = e.t.Append(e.b, "]")
}

func (e *encoder) object(t *lua.Table) {
	e.b = append(e.b, '{')
	first := true
	for k, v := range t.All {
		e.b = e.t.Grow(e.b, shortItem)
		if !first {
			e.b = append(e.b, ',')
		}
		first = false
		switch k.Kind() {
		case lua.KindNumber:
			e.b = append(e.b, '"')
			e.number(k)
			e.b = append(e.b, '"', ':')
		case lua.KindString:
			e.text(k.Str())
			e.b = append(e.b, ':')
		default:
			e.fail(k, "table key must be a number or string")
		}
		e.value(v)
	}
	e.b = e.t.Append(e.b, "}")
}

// jsonEscapes maps characters to their short escapes. Other control characters are written as \u00XX.
var jsonEscapes = [256]byte{'\b': 'b', '\t': 't', '\n': 'n', '\f': 'f', '\r': 'r', '"': '"', '/': '/', '\\': '\\'}

// text appends a quoted string, in chunks.
func (e *encoder) text(s string) {
	const part = 1 << 10
	e.b = append(e.b, '"')
	for ; s != ""; s = s[min(len(s), part):] {
		e.b = appendEscaped(e.t.Grow(e.b, min(len(s), part)*len(`\u0000`)+shortItem), s[:min(len(s), part)])
	}
	e.b = append(e.b, '"')
}

func appendEscaped(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	start := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '/' && c != '\\' && c != 127 {
			continue
		}
		b = append(b, s[start:i]...)
		start = i + 1
		if e := jsonEscapes[c]; e != 0 {
			b = append(b, '\\', e)
		} else {
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	return append(b, s[start:]...)
}
