package script

import (
	"encoding/binary"
	"math"

	"github.com/kindredkv/kindred/internal/lua"
)

// maxPackDepth limits table nesting; deeper tables are packed as nil.
const maxPackDepth = 16

// maxHeader is the maximum size of a string's header.
const maxHeader = 5

// openMessagePack creates the cmsgpack table.
func openMessagePack(s *lua.State) {
	t := s.Library("cmsgpack", lua.Functions{
		"pack":   pack,
		"unpack": func(t *lua.Thread, args []lua.Value) []lua.Value { return unpack(t, args, 0, 0) },
		"unpack_one": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return unpack(t, args, 1, t.OptInt(args, 1, 0))
		},
		"unpack_limit": func(t *lua.Thread, args []lua.Value) []lua.Value {
			return unpack(t, args, t.CheckInt(args, 1), t.OptInt(args, 2, 0))
		},
	})
	t.SetString(s, "_NAME", lua.String("cmsgpack"))
	t.SetString(s, "_VERSION", lua.String("lua-cmsgpack 0.4.0"))
	t.SetString(s, "_COPYRIGHT", lua.String("Copyright (C) 2012, Redis Ltd."))
	t.SetString(s, "_DESCRIPTION", lua.String("MessagePack C implementation for Lua"))
}

type packer struct {
	t *lua.Thread
	b []byte
}

func pack(t *lua.Thread, args []lua.Value) []lua.Value {
	if len(args) == 0 {
		t.ArgError(-1, "MessagePack pack needs input.")
	}
	p := packer{t: t}
	for _, v := range args {
		p.value(v, 0)
	}
	return t.Return(t.Finish(p.b))
}

// header appends a length: in the first byte if it is below small, otherwise after the code for 8, 16 or 32 bits. A
// code8 of 0 means that the type has no 8-bit form.
func (p *packer) header(n, small int, first, code8, code16, code32 byte) {
	switch {
	case n < small:
		p.b = append(p.b, first|byte(n))
	case n <= math.MaxUint8 && code8 != 0:
		p.b = append(p.b, code8, byte(n))
	case n <= math.MaxUint16:
		p.b = binary.BigEndian.AppendUint16(append(p.b, code16), uint16(n))
	default:
		p.b = binary.BigEndian.AppendUint32(append(p.b, code32), uint32(n))
	}
}

func (p *packer) value(v lua.Value, depth int) {
	p.t.Tick()
	p.b = p.t.Grow(p.b, shortItem)
	switch v.Kind() {
	case lua.KindString:
		s := v.Str()
		p.header(len(s), 32, 0xa0, 0xd9, 0xda, 0xdb)
		p.b = p.t.Append(p.b, s)
	case lua.KindBool:
		if v.Truth() {
			p.b = append(p.b, 0xc3)
		} else {
			p.b = append(p.b, 0xc2)
		}
	case lua.KindNumber:
		p.number(v.Float())
	case lua.KindTable:
		if depth == maxPackDepth {
			p.b = append(p.b, 0xc0)
			return
		}
		p.table(v.AsTable(), depth+1)
	default:
		p.b = append(p.b, 0xc0)
	}
}

func (p *packer) number(f float64) {
	if n := toInteger(f); float64(n) == f && f < 1<<63 {
		p.integer(n)
		return
	}
	if float64(float32(f)) == f {
		p.b = binary.BigEndian.AppendUint32(append(p.b, 0xca), math.Float32bits(float32(f)))
		return
	}
	p.b = binary.BigEndian.AppendUint64(append(p.b, 0xcb), math.Float64bits(f))
}

func (p *packer) integer(n int64) {
	switch {
	case n >= -32 && n <= 127:
		p.b = append(p.b, byte(n))
	case n > math.MaxUint32:
		p.b = binary.BigEndian.AppendUint64(append(p.b, 0xcf), uint64(n))
	case n > math.MaxUint16:
		p.b = binary.BigEndian.AppendUint32(append(p.b, 0xce), uint32(n))
	case n > math.MaxUint8:
		p.b = binary.BigEndian.AppendUint16(append(p.b, 0xcd), uint16(n))
	case n > 0:
		p.b = append(p.b, 0xcc, byte(n))
	case n >= math.MinInt8:
		p.b = append(p.b, 0xd0, byte(n))
	case n >= math.MinInt16:
		p.b = binary.BigEndian.AppendUint16(append(p.b, 0xd1), uint16(n))
	case n >= math.MinInt32:
		p.b = binary.BigEndian.AppendUint32(append(p.b, 0xd2), uint32(n))
	default:
		p.b = binary.BigEndian.AppendUint64(append(p.b, 0xd3), uint64(n))
	}
}

// table packs a table as an array if its keys are exactly 1 to n, and as a map otherwise.
func (p *packer) table(t *lua.Table, depth int) {
	n, size, maxVal, array := 0, 0, 0.0, true
	for k, v := range t.All {
		n++
		size += k.StringBytes() + v.StringBytes()
		if k.Kind() != lua.KindNumber || k.Float() < 1 || k.Float() != math.Floor(k.Float()) ||
			k.Float() > math.MaxInt32 {
			array = false
			continue
		}
		maxVal = max(maxVal, k.Float())
	}
	p.b = p.t.Grow(p.b, size+maxHeader*n+shortItem)
	if array && maxVal == float64(n) {
		p.header(n, 16, 0x90, 0, 0xdc, 0xdd)
		for i := 1; i <= n; i++ {
			p.value(t.GetInt(i), depth)
		}
		return
	}
	p.header(n, 16, 0x80, 0, 0xde, 0xdf)
	for k, v := range t.All {
		p.value(k, depth)
		p.value(v, depth)
	}
}
