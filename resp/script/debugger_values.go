package script

import (
	"bytes"
	"strconv"

	"github.com/kindredkv/kindred/internal/lua"
)

// Formatting of values and replies for the debugger.

const (
	// maxShownDepth and maxShownBytes limit the display of a table, which may contain itself or many references to
	// another.
	maxShownDepth = 10
	maxShownBytes = 1 << 20
)

// appendValue appends the display form of a Lua value.
func appendValue(b []byte, v lua.Value, depth int) []byte {
	switch v.Kind() {
	case lua.KindString:
		return strconv.AppendQuote(b, v.Str()[:min(len(v.Str()), maxShownBytes)])
	case lua.KindNumber:
		return strconv.AppendFloat(b, v.Float(), 'g', 14, 64)
	case lua.KindBool:
		return strconv.AppendBool(b, v.Truth())
	case lua.KindTable:
		return appendTable(b, v.AsTable(), depth)
	default:
		return append(b, v.Kind().String()...)
	}
}

// appendTable appends the display form of a table. Keys are omitted while they form a sequence from 1.
func appendTable(b []byte, t *lua.Table, depth int) []byte {
	b = append(b, '{')
	n := 0
	for key, value := range t.All {
		n++
		if n > 1 {
			b = append(b, "; "...)
		}
		if depth == maxShownDepth || len(b) > maxShownBytes {
			b = append(b, "..."...)
			break
		}
		if key.Kind() != lua.KindNumber || key.Float() != float64(n) {
			b = append(appendValue(append(b, '['), key, depth+1), "]="...)
		}
		b = appendValue(b, value, depth+1)
	}
	return append(b, '}')
}

// appendReply appends the display form of the first RESP value in reply, and returns the remainder.
func appendReply(b, reply []byte) (shown, rest []byte) {
	line, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	n, _ := strconv.Atoi(string(line[1:]))
	switch kind := line[0]; {
	case kind == '+' || kind == '-':
		return strconv.AppendQuote(b, string(line)), rest
	case kind == ':' || kind == ',' || kind == '(' || kind == '#':
		return append(b, line[1:]...), rest
	case kind == '_' || n < 0:
		return append(b, "NULL"...), rest
	case kind == '$' || kind == '=':
		return strconv.AppendQuote(b, string(rest[:min(n, maxShownBytes)])), rest[n+len("\r\n"):]
	case kind == '%':
		n *= 2
	}
	b = append(b, '[')
	for i := range n {
		if i > 0 {
			b = append(b, ',')
		}
		b, rest = appendReply(b, rest)
	}
	return append(b, ']'), rest
}
