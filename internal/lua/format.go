package lua

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// verb is a format specifier, such as %-5.2f.
type verb struct {
	flags            string
	width, precision int // precision is -1 if absent
	letter           byte
}

func format(t *Thread, args []Value) []Value {
	f := t.CheckString(args, 0)
	b, next := t.Grow(nil, len(f)), 1
	for i := 0; i < len(f); i++ {
		b = t.Grow(b, 1)
		if f[i] != '%' {
			b = append(b, f[i])
			continue
		}
		i++
		if i < len(f) && f[i] == '%' {
			b = append(b, '%')
			continue
		}
		if next >= len(args) {
			t.ArgError(next, "no value")
		}
		var v verb
		v, i = t.scanVerb(f, i)
		b = t.item(b, v, args, next)
		next++
	}
	t.State.charge(len(b)) // short items grow the buffer without accounting
	return t.Return(t.Finish(b))
}

const formatFlags = "-+ #0"

// scanVerb parses a specifier starting at i, and returns the index of its conversion letter.
func (t *Thread) scanVerb(f string, i int) (verb, int) {
	v := verb{precision: -1}
	start := i
	for i < len(f) && strings.IndexByte(formatFlags, f[i]) >= 0 {
		i++
	}
	v.flags = f[start:i]
	if len(v.flags) > len(formatFlags) {
		t.Errorf("invalid format (repeated flags)")
	}
	v.width, i = twoDigits(f, i)
	if i < len(f) && f[i] == '.' {
		v.precision, i = twoDigits(f, i+1)
	}
	if i < len(f) && isDigit(f[i]) {
		t.Errorf("invalid format (width or precision too long)")
	}
	if i < len(f) {
		v.letter = f[i]
	}
	return v, i
}

func twoDigits(f string, i int) (n, end int) {
	for end = i; end < i+2 && end < len(f) && isDigit(f[end]); end++ {
		n = n*10 + int(f[end]-'0')
	}
	return n, end
}

func (v verb) has(flag byte) bool { return strings.IndexByte(v.flags, flag) >= 0 }

// item appends argument i formatted according to v.
func (t *Thread) item(b []byte, v verb, args []Value, i int) []byte {
	switch v.letter {
	case 'c':
		return v.pad(b, "", string([]byte{byte(t.CheckInt(args, i))}), false)
	case 'd', 'i':
		n := int64(toInt(t.CheckNumber(args, i)))
		digits := strconv.FormatUint(magnitude(n), 10)
		return v.integer(b, v.sign(n < 0), digits)
	case 'o', 'u', 'x', 'X':
		return v.unsigned(b, toUnsigned(t.CheckNumber(args, i)))
	case 'e', 'E', 'f', 'g', 'G':
		return v.float(b, t.CheckNumber(args, i))
	case 'q':
		return t.appendQuoted(b, t.CheckString(args, i))
	case 's':
		s := t.CheckString(args, i)
		if v.precision < 0 && len(s) >= 100 {
			return t.Append(b, s)
		}
		if zero := strings.IndexByte(s, 0); zero >= 0 { // a C string ends at a NUL
			s = s[:zero]
		}
		if v.precision >= 0 {
			s = s[:min(len(s), v.precision)]
		}
		return v.pad(b, "", s, false)
	}
	t.Errorf("invalid option '%%%c' to 'format'", v.letter)
	return nil
}

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

// toUnsigned converts as C does, including values above the signed range.
func toUnsigned(f float64) uint64 {
	if f >= 1<<63 && f < 1<<64 {
		return uint64(f)
	}
	return uint64(toInt(f))
}

func (v verb) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case v.has('+'):
		return "+"
	case v.has(' '):
		return " "
	}
	return ""
}

func (v verb) unsigned(b []byte, n uint64) []byte {
	prefix, digits := "", ""
	switch v.letter {
	case 'u':
		digits = strconv.FormatUint(n, 10)
	case 'o':
		digits = strconv.FormatUint(n, 8)
		if v.has('#') && n != 0 {
			digits = "0" + digits
		}
	default:
		digits = strconv.FormatUint(n, 16)
		if v.has('#') && n != 0 {
			prefix = "0x"
		}
		if v.letter == 'X' {
			prefix, digits = strings.ToUpper(prefix), strings.ToUpper(digits)
		}
	}
	return v.integer(b, prefix, digits)
}

func (v verb) integer(b []byte, prefix, digits string) []byte {
	if v.precision == 0 && digits == "0" {
		digits = ""
	}
	if missing := v.precision - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	return v.pad(b, prefix, digits, v.precision < 0)
}

func (v verb) float(b []byte, f float64) []byte {
	precision := v.precision
	if precision < 0 {
		precision = 6
	}
	var text []byte
	finite := f-f == 0
	switch {
	case !finite || v.letter|0x20 == 'g':
		text = AppendGeneral(nil, f, precision, v.has('#') && finite)
	default:
		text = strconv.AppendFloat(nil, f, v.letter|0x20, precision, 64)
		if v.has('#') && precision == 0 {
			text = append(text, '.')
		}
	}
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text = text[1:]
	}
	if v.letter < 'a' {
		text = bytes.ToUpper(text)
	}
	return v.pad(b, v.sign(negative), string(text), finite)
}

// pad appends text padded to the verb's width. Zero padding goes between prefix and text.
func (v verb) pad(b []byte, prefix, text string, zeros bool) []byte {
	missing := max(0, v.width-len(prefix)-len(text))
	switch {
	case v.has('-'):
		b = append(append(b, prefix...), text...)
		return append(b, strings.Repeat(" ", missing)...)
	case zeros && v.has('0'):
		b = append(append(b, prefix...), strings.Repeat("0", missing)...)
		return append(b, text...)
	}
	b = append(append(b, strings.Repeat(" ", missing)...), prefix...)
	return append(b, text...)
}

func (t *Thread) appendQuoted(b []byte, s string) []byte {
	b = append(b, '"')
	for i := range len(s) {
		b = t.Grow(b, len(`\000"`))
		switch c := s[i]; c {
		case '"', '\\', '\n':
			b = append(b, '\\', c)
		case '\r':
			b = append(b, `\r`...)
		case 0:
			b = fmt.Appendf(b, `\000`)
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}
