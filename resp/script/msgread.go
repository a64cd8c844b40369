package script

import (
	"encoding/binary"
	"math"

	"github.com/kindredkv/kindred/internal/lua"
)

// unpacker decodes MessagePack, except for the bin and ext types.
type unpacker struct {
	t     *lua.Thread
	s     string
	pos   int
	held  int // number of values that the C implementation would have on the Lua stack
	steps int
}

// unpack returns the values in a string. With a limit or an offset, they are preceded by the next offset.
func unpack(t *lua.Thread, args []lua.Value, limit, offset int) []lua.Value {
	u := unpacker{t: t, s: t.CheckString(args, 0)}
	all := limit == 0 && offset == 0
	switch {
	case offset < 0 || limit < 0:
		t.Errorf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(u.s))
	case offset > len(u.s):
		t.Errorf("Start offset %d greater than input length %d.", offset, len(u.s))
	case all:
		limit = math.MaxInt32
	}
	t.Build()
	u.pos = offset
	var results []lua.Value
	if !all {
		results = append(results, lua.Nil)
	}
	for n := 0; n < limit && u.pos < len(u.s); n++ {
		results = append(results, u.value())
		u.held++
	}
	if !all {
		next := u.pos
		if next == len(u.s) {
			next = -1
		}
		results[0] = lua.Int(next)
	}
	return results
}

// take returns the next n bytes.
func (u *unpacker) take(n int) []byte {
	if n > len(u.s)-u.pos {
		u.t.Errorf("Missing bytes in input.")
	}
	b := []byte(u.s[u.pos : u.pos+n])
	u.pos += n
	return b
}

// uint reads an unsigned integer of n bytes.
func (u *unpacker) uint(n int) uint64 {
	var raw [8]byte
	copy(raw[8-n:], u.take(n))
	return binary.BigEndian.Uint64(raw[:])
}

func (u *unpacker) string(n int) lua.Value {
	if n > len(u.s)-u.pos {
		u.t.Errorf("Missing bytes in input.")
	}
	u.t.State.Reserve(n)
	return lua.String(string(u.take(n)))
}

func (u *unpacker) value() lua.Value {
	u.steps++
	if u.steps&0xfff == 0 {
		u.t.Tick()
	}
	if u.held >= lua.MaxResults {
		u.t.Errorf("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
	}
	code := u.take(1)[0]
	switch {
	case code < 0x80:
		return lua.Int(int(code))
	case code >= 0xe0:
		return lua.Int(int(int8(code)))
	case code < 0x90:
		return u.pairs(int(code & 15))
	case code < 0xa0:
		return u.array(int(code & 15))
	case code < 0xc0:
		return u.string(int(code & 31))
	}
	switch code {
	case 0xc0:
		return lua.Nil
	case 0xc2:
		return lua.False
	case 0xc3:
		return lua.True
	case 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(u.uint(4)))))
	case 0xcb:
		return lua.Number(math.Float64frombits(u.uint(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		return lua.Number(float64(u.uint(1 << (code - 0xcc))))
	case 0xd0:
		return lua.Int(int(int8(u.uint(1))))
	case 0xd1:
		return lua.Int(int(int16(u.uint(2))))
	case 0xd2:
		return lua.Int(int(int32(u.uint(4))))
	case 0xd3:
		return lua.Number(float64(int64(u.uint(8))))
	case 0xd9, 0xda, 0xdb:
		return u.string(int(u.uint(1 << (code - 0xd9))))
	case 0xdc, 0xdd:
		return u.array(int(u.uint(2 << (code - 0xdc))))
	case 0xde, 0xdf:
		return u.pairs(int(u.uint(2 << (code - 0xde))))
	}
	u.t.Errorf("Bad data format in input.")
	return lua.Nil
}

func (u *unpacker) array(n int) lua.Value {
	s := u.t.State
	t := s.NewTable(0, 0)
	u.held += 2
	for i := 1; i <= n; i++ {
		t.SetInt(s, i, u.value())
	}
	u.held -= 2
	return lua.TableValue(t)
}

func (u *unpacker) pairs(n int) lua.Value {
	s := u.t.State
	t := s.NewTable(0, 0)
	u.held++
	for range n {
		key := u.value()
		u.held++
		v := u.value()
		u.held--
		if key.IsNil() {
			u.t.Throw(lua.String("table index is nil"))
		}
		if key.Kind() == lua.KindNumber && key.Float() != key.Float() {
			u.t.Throw(lua.String("table index is NaN"))
		}
		t.Set(s, key, v)
	}
	u.held--
	return lua.TableValue(t)
}
