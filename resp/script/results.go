package script

import (
	"math"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/resp"
)

// results encodes a script's return value as a reply.
type results struct {
	w     *interp
	out   *resp.Writer
	start int // offset of the reply in the buffer
	depth int
}

// maxReplyDepth limits table nesting to what fits the Lua stack in Redis.
const maxReplyDepth = 7990

// write appends a value. If the reply cannot be built, it returns the reason for aborting the script.
func (r *results) write(v lua.Value) (abort string) {
	if r.depth >= maxReplyDepth {
		r.out.Error("ERR reached lua stack limit")
		return ""
	}
	if abort := r.reserve(v.StringBytes()); abort != "" {
		return abort
	}
	switch v.Kind() {
	case lua.KindString:
		r.out.BulkString(v.Str())
	case lua.KindNumber:
		r.out.Int(toInteger(v.Float()))
	case lua.KindBool:
		switch {
		case r.w.proto == 3:
			r.out.Bool(v.Truth())
		case v.Truth():
			r.out.Int(1)
		default:
			r.out.Null()
		}
	case lua.KindTable:
		r.depth++
		abort = r.table(v.AsTable())
		r.depth--
	default:
		r.out.Null()
	}
	return abort
}

// reserve grows the buffer for n more bytes and a short item, or returns the reason for aborting the script.
func (r *results) reserve(n int) (abort string) {
	written := len(r.out.Buf) - r.start
	switch size := written + n; {
	case r.w.state.Stopping():
		return "the script was ended while its result was written"
	case size > r.w.memory:
		return "the result of the script is too large"
	case r.w.call.Quota > 0 && size > r.w.call.Quota:
		r.w.quotaExceeded = true
		return lua.NoMemory
	case size+shortItem > cap(r.out.Buf)-r.start: // append would copy a long reply much more often
		r.out.Buf = mem.Resize(r.out.Buf, 2*r.start+min(2*size, r.w.memory)+2*shortItem)
	}
	return ""
}

// toInteger truncates as a C cast does: out-of-range values become the minimum integer.
func toInteger(f float64) int64 {
	if f >= 1<<63 || f < -1<<63 || f != f {
		return math.MinInt64
	}
	return int64(f)
}

var lineBreaks = strings.NewReplacer("\r", " ", "\n", " ")

// table writes a table as the type that a special field selects, or else as an array up to its first nil.
func (r *results) table(t *lua.Table) (abort string) {
	if s := t.GetString("err"); s.Kind() == lua.KindString {
		r.out.Error(errorText(lua.TableValue(t)))
		return ""
	}
	if s := t.GetString("ok"); s.Kind() == lua.KindString {
		text, _, _ := strings.Cut(s.Str(), "\x00") // as a C string
		r.out.SimpleString(lineBreaks.Replace(text))
		return ""
	}
	if f := t.GetString("double"); f.Kind() == lua.KindNumber {
		r.out.Double(f.Float())
		return ""
	}
	if s := t.GetString("big_number"); s.Kind() == lua.KindString {
		r.out.BigNumber(lineBreaks.Replace(s.Str()))
		return ""
	}
	if v := t.GetString("verbatim_string").AsTable(); v != nil {
		format, text := v.GetString("format"), v.GetString("string")
		if format.Kind() == lua.KindString && text.Kind() == lua.KindString {
			r.out.Verbatim((format.Str() + "   ")[:3], text.Str())
			return ""
		}
	}
	if m := t.GetString("map").AsTable(); m != nil {
		r.out.Map(count(m))
		return r.members(m, true)
	}
	if m := t.GetString("set").AsTable(); m != nil {
		r.out.Set(count(m))
		return r.members(m, false)
	}
	n, size := 0, 0
	for v := t.GetInt(1); !v.IsNil(); v = t.GetInt(n + 1) {
		n++
		size += v.StringBytes()
	}
	if abort := r.reserve(size); abort != "" {
		return abort
	}
	r.out.Array(n)
	for i := 1; i <= n; i++ {
		if abort := r.write(t.GetInt(i)); abort != "" {
			return abort
		}
	}
	return ""
}

func count(t *lua.Table) int {
	n := 0
	for range t.All {
		n++
	}
	return n
}

func (r *results) members(t *lua.Table, values bool) (abort string) {
	for k, v := range t.All {
		abort = r.write(k)
		if abort == "" && values {
			abort = r.write(v)
		}
		if abort != "" {
			return abort
		}
	}
	return ""
}
