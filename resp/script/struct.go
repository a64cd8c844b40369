package script

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/kindredkv/kindred/internal/lua"
)

const (
	maxStructInt   = 32 // bytes of an integer
	maxStructAlign = 8
)

// layout parses a format string of the struct library, one option at a time.
type layout struct {
	t      *lua.Thread
	format string
	order  binary.ByteOrder
	align  int
}

func newLayout(t *lua.Thread, args []lua.Value) *layout {
	format, _, _ := strings.Cut(t.CheckString(args, 0), "\x00")
	return &layout{t, format, binary.LittleEndian, 1}
}

// next returns the next option, its size, and the padding needed to align it at offset at.
func (l *layout) next(at int) (option byte, size, before int) {
	option, l.format = l.format[0], l.format[1:]
	switch option {
	case 'b', 'B', 'x':
		size = 1
	case 'h', 'H':
		size = 2
	case 'l', 'L', 'T', 'd':
		size = 8
	case 'f':
		size = 4
	case 'c':
		return option, l.number(1), 0
	case 'i', 'I':
		size = l.number(4)
		if size > maxStructInt {
			l.t.Errorf("integral size %d is larger than limit of %d", size, maxStructInt)
		}
	}
	if aligned := min(size, l.align); aligned > 0 {
		before = (aligned - at&(aligned-1)) & (aligned - 1)
	}
	return option, size, before
}

func (l *layout) number(missing int) int {
	if l.format == "" || l.format[0] < '0' || l.format[0] > '9' {
		return missing
	}
	n := 0
	for l.format != "" && l.format[0] >= '0' && l.format[0] <= '9' {
		n = n*10 + int(l.format[0]-'0')
		if n > math.MaxInt32 {
			l.t.Errorf("integral size overflow")
		}
		l.format = l.format[1:]
	}
	return n
}

// control applies an option that produces no item.
func (l *layout) control(option byte) {
	switch option {
	case ' ':
	case '>':
		l.order = binary.BigEndian
	case '<':
		l.order = binary.LittleEndian
	case '!':
		n := l.number(maxStructAlign)
		if n <= 0 || n&(n-1) != 0 {
			l.t.Errorf("alignment %d is not a power of 2", n)
		}
		l.align = n
	default:
		l.t.ArgError(0, "invalid format option '%c'", option)
	}
}

func (l *layout) appendInt(b []byte, f float64, size int) []byte {
	n := uint64(toInteger(f))
	if f >= 1<<63 && f < 1<<64 {
		n = uint64(f)
	}
	start := len(b)
	for range size {
		b = append(b, byte(n))
		n >>= 8
	}
	if l.order == binary.BigEndian {
		for i, j := start, len(b)-1; i < j; i, j = i+1, j-1 {
			b[i], b[j] = b[j], b[i]
		}
	}
	return b
}

func (l *layout) int(s string, signed bool) lua.Value {
	n := uint64(0)
	for i := range len(s) {
		at := len(s) - 1 - i
		if l.order == binary.BigEndian {
			at = i
		}
		n = n<<8 | uint64(s[at])
	}
	if !signed {
		return lua.Number(float64(n))
	}
	if bits := len(s) * 8; bits < 64 {
		n = uint64(int64(n<<(64-bits)) >> (64 - bits))
	}
	return lua.Number(float64(int64(n)))
}

var structFunctions = lua.Functions{"pack": structPack, "unpack": structUnpack, "size": structSize}

func structPack(t *lua.Thread, args []lua.Value) []lua.Value {
	l := newLayout(t, args)
	args = append(args[:len(args):len(args)], lua.Nil) // a missing argument is nil
	var b []byte
	at, arg := 0, 1 // at is the offset for alignment
	for l.format != "" {
		option, size, before := l.next(at)
		t.Tick()
		b, at = append(t.Grow(b, before+maxStructInt), make([]byte, before)...), at+before
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			b = l.appendInt(b, t.CheckNumber(args, arg), size)
			arg++
		case 'x':
			b = append(b, 0)
		case 'f':
			b = appendUint32(b, l.order, math.Float32bits(float32(t.CheckNumber(args, arg))))
			arg++
		case 'd':
			b = appendUint64(b, l.order, math.Float64bits(t.CheckNumber(args, arg)))
			arg++
		case 'c', 's':
			s := t.CheckString(args, arg)
			arg++
			if size == 0 {
				size = len(s)
			}
			if len(s) < size {
				t.ArgError(arg, "string too short")
			}
			b = t.Append(t.Grow(b, size+1), s[:size])
			if option == 's' {
				b = append(b, 0)
				size++
			}
		default:
			l.control(option)
		}
		at += size
	}
	return t.Return(t.Finish(b))
}

func appendUint32(b []byte, order binary.ByteOrder, n uint32) []byte {
	var raw [4]byte
	order.PutUint32(raw[:], n)
	return append(b, raw[:]...)
}

func appendUint64(b []byte, order binary.ByteOrder, n uint64) []byte {
	var raw [8]byte
	order.PutUint64(raw[:], n)
	return append(b, raw[:]...)
}

func structUnpack(t *lua.Thread, args []lua.Value) []lua.Value {
	l := newLayout(t, args)
	data := t.CheckString(args, 1)
	at := t.OptInt(args, 2, 1) - 1
	if at < 0 {
		t.ArgError(2, "offset must be 1 or greater")
	}
	var results []lua.Value
	for l.format != "" {
		option, size, before := l.next(at)
		at += before
		space := func() {
			if size > len(data) || at > len(data)-size {
				t.ArgError(1, "data string too short")
			}
		}
		space()
		if len(results)+2+len(args) > lua.MaxResults {
			t.Errorf("stack overflow (too many results)")
		}
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			results = append(results, l.int(data[at:at+size], option >= 'a'))
		case 'x':
		case 'f':
			results = append(results, lua.Number(float64(math.Float32frombits(l.order.Uint32([]byte(data[at:at+4]))))))
		case 'd':
			results = append(results, lua.Number(math.Float64frombits(l.order.Uint64([]byte(data[at:at+8])))))
		case 'c':
			if size == 0 {
				last := len(results) - 1
				if last < 0 || results[last].Kind() != lua.KindNumber {
					t.Errorf("format 'c0' needs a previous size")
				}
				size = int(uint32(toInteger(results[last].Float())))
				results = results[:last]
				space()
			}
			results = append(results, t.Substring(data, at, at+size))
		case 's':
			end := strings.IndexByte(data[at:], 0)
			if end < 0 {
				t.Errorf("unfinished string in data")
			}
			size = end + 1
			results = append(results, t.Substring(data, at, at+end))
		default:
			l.control(option)
		}
		at += size
	}
	return append(results, lua.Int(at+1))
}

func structSize(t *lua.Thread, args []lua.Value) []lua.Value {
	l := newLayout(t, args)
	at := 0
	for l.format != "" {
		option, size, before := l.next(at)
		if option == 's' || (option == 'c' && size == 0) {
			name := map[byte]string{'s': "s", 'c': "c0"}[option]
			t.ArgError(0, "option '%s' has no fixed size", name)
		}
		if c := option | 0x20; (c < 'a' || c > 'z') && (option < '0' || option > '9') {
			l.control(option)
		}
		at += before + size
	}
	return t.Return(lua.Int(at))
}
