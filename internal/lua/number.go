package lua

import (
	"math"
	"strconv"
	"strings"
)

// formatNumber formats a number as tostring and .. do, with C's "%.14g".
func formatNumber(f float64) string {
	if n := int64(f); float64(n) == f && n > -1e14 && n < 1e14 && (n != 0 || !math.Signbit(f)) {
		return strconv.FormatInt(n, 10)
	}
	return string(AppendGeneral(nil, f, 14, false))
}

// AppendGeneral appends f in C's "%.<precision>g", or "%#.<precision>g" when alternate, which keeps the zeros at the
// end.
func AppendGeneral(b []byte, f float64, precision int, alternate bool) []byte {
	switch {
	case math.IsNaN(f):
		if math.Signbit(f) {
			return append(b, "-nan"...)
		}
		return append(b, "nan"...)
	case math.IsInf(f, 1):
		return append(b, "inf"...)
	case math.IsInf(f, -1):
		return append(b, "-inf"...)
	}
	precision = max(precision, 1)
	var buf [32]byte
	scientific := strconv.AppendFloat(buf[:0], f, 'e', precision-1, 64)
	at := strings.LastIndexByte(string(scientific), 'e')
	exponent, _ := strconv.Atoi(string(scientific[at+1:]))
	start := len(b)
	if exponent >= -4 && exponent < precision {
		b = strconv.AppendFloat(b, f, 'f', precision-1-exponent, 64)
		return trimZeros(b, start, alternate)
	}
	b = trimZeros(append(b, scientific[:at]...), start, alternate)
	return append(b, scientific[at:]...)
}

// trimZeros removes a fraction's trailing zeros, and the decimal point if no digits remain after it. With keep it only
// ensures that there is a decimal point.
func trimZeros(b []byte, start int, keep bool) []byte {
	point := strings.IndexByte(string(b[start:]), '.')
	if keep {
		if point < 0 {
			b = append(b, '.')
		}
		return b
	}
	if point < 0 {
		return b
	}
	for b[len(b)-1] == '0' {
		b = b[:len(b)-1]
	}
	if b[len(b)-1] == '.' {
		b = b[:len(b)-1]
	}
	return b
}

// ParseNumber parses a number as Lua does: C's strtod syntax with optional surrounding whitespace.
func ParseNumber(s string) (float64, bool) {
	s = trimSpace(s)
	f, n := Strtod(s)
	return f, n > 0 && n == len(s)
}

func trimSpace(s string) string {
	for len(s) > 0 && isSpace(s[0]) {
		s = s[1:]
	}
	for len(s) > 0 && isSpace(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// Strtod is C's strtod without skipping leading whitespace. It returns the number at the start of s and its length in
// bytes.
func Strtod(s string) (float64, int) {
	i := 0
	if i < len(s) && (s[i] == '-' || s[i] == '+') {
		i++
	}
	if f, n := infinite(s[i:]); n > 0 {
		if s[0] == '-' {
			f = math.Copysign(f, -1)
		}
		return f, i + n
	}
	digits, letter, hex := isDigit, byte('e'), false
	if len(s) > i+2 && s[i] == '0' && s[i+1]|0x20 == 'x' &&
		(isHex(s[i+2]) || (s[i+2] == '.' && len(s) > i+3 && isHex(s[i+3]))) {
		digits, letter, hex, i = isHex, 'p', true, i+2
	}
	end := mantissa(s, i, digits)
	if end < 0 {
		return 0, 0
	}
	power := exponentEnd(s, end, letter)
	text := s[:power]
	if hex && power == end {
		text += "p0"
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil && !math.IsInf(f, 0) {
		return 0, 0
	}
	return f, power
}

// infinite reads inf, infinity and nan in any case.
func infinite(s string) (float64, int) {
	for _, word := range []string{"infinity", "inf", "nan"} {
		if len(s) >= len(word) && strings.EqualFold(s[:len(word)], word) {
			if word == "nan" {
				return math.NaN(), len(word)
			}
			return math.Inf(1), len(word)
		}
	}
	return 0, 0
}

// mantissa returns the end of the digits and optional decimal point that start at i, or -1 if there are no digits.
func mantissa(s string, i int, digit func(byte) bool) int {
	seen, point := false, false
	for ; i < len(s); i++ {
		switch {
		case digit(s[i]):
			seen = true
		case s[i] == '.' && !point:
			point = true
		default:
			if !seen {
				return -1
			}
			return i
		}
	}
	if !seen {
		return -1
	}
	return i
}

// exponentEnd returns the end of the exponent that starts at i, or i if there is none.
func exponentEnd(s string, i int, letter byte) int {
	if i >= len(s) || s[i]|0x20 != letter {
		return i
	}
	j := i + 1
	if j < len(s) && (s[j] == '-' || s[j] == '+') {
		j++
	}
	if j >= len(s) || !isDigit(s[j]) {
		return i
	}
	for j < len(s) && isDigit(s[j]) {
		j++
	}
	return j
}

func isSpace(c byte) bool { return c == ' ' || (c >= '\t' && c <= '\r') }

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isHex(c byte) bool { return isDigit(c) || (c|0x20 >= 'a' && c|0x20 <= 'f') }

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// toInt converts like a C cast on x86-64: out-of-range values become the minimum integer.
func toInt(f float64) int {
	if f != f || f >= 1<<63 || f < -1<<63 {
		return math.MinInt64
	}
	return int(f)
}

// modulo is a % b. The conversion prevents a fused multiply-add, with which 1 % 0.1 is negative.
func modulo(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// power is a ^ b. math.Pow rounds after each multiplication and C's pow only once, which floor(1000 * 1.2^3) shows. So
// integer powers are computed with twice the precision.
func power(a, b float64) float64 {
	if b == 2 {
		return a * a
	}
	rough := math.Pow(a, b)
	if size := math.Abs(rough); !(size > 0x1p-900 && size < 0x1p900) || b != float64(int32(b)) {
		return rough
	}
	p, square := doubleDouble{high: 1}, doubleDouble{high: a}
	for n := int(math.Abs(b)); n > 0; n >>= 1 {
		if n&1 != 0 {
			p = p.times(square)
		}
		square = square.times(square)
	}
	if b > 0 {
		return p.high
	}
	q := 1 / p.high
	return q + q*(math.FMA(-q, p.high, 1)-q*p.low)
}

// doubleDouble is the sum of a rounded number and its rounding error.
type doubleDouble struct{ high, low float64 }

func (x doubleDouble) times(y doubleDouble) doubleDouble {
	product := float64(x.high * y.high) // the conversion keeps the compiler from fusing it with the additions
	rest := math.FMA(x.high, y.high, -product) + (x.high*y.low + x.low*y.high)
	high := product + rest
	return doubleDouble{high, rest - (high - product)}
}

// log10 is exact for powers of ten, as in C. math.Log10(1e15) is below 15.
func log10(x float64) float64 {
	rough := math.Log10(x)
	if n := math.Round(rough); math.Abs(n) <= 308 && power(10, n) == x {
		return n
	}
	return rough
}
