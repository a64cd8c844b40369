package script

import (
	"math"
	"math/bits"

	"github.com/kindredkv/kindred/internal/lua"
)

// bitArg returns argument i as 32 bits. Adding 2^52+2^51 rounds it to an integer and leaves that in the low bits of the
// sum.
func bitArg(t *lua.Thread, args []lua.Value, i int) uint32 {
	return uint32(math.Float64bits(t.CheckNumber(args, i) + (1<<52 + 1<<51)))
}

func bitResult(t *lua.Thread, b uint32) []lua.Value { return t.Return(lua.Int(int(int32(b)))) }

// fold returns a function that combines all its arguments with f, checking them from the last to the second.
func fold(f func(a, b uint32) uint32) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		b := bitArg(t, args, 0)
		for i := len(args) - 1; i > 0; i-- {
			b = f(b, bitArg(t, args, i))
		}
		return bitResult(t, b)
	}
}

func shift(f func(b uint32, n int) uint32) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		b := bitArg(t, args, 0)
		return bitResult(t, f(b, int(bitArg(t, args, 1)&31)))
	}
}

var bitFunctions = lua.Functions{
	"tobit":   func(t *lua.Thread, args []lua.Value) []lua.Value { return bitResult(t, bitArg(t, args, 0)) },
	"bnot":    func(t *lua.Thread, args []lua.Value) []lua.Value { return bitResult(t, ^bitArg(t, args, 0)) },
	"band":    fold(func(a, b uint32) uint32 { return a & b }),
	"bor":     fold(func(a, b uint32) uint32 { return a | b }),
	"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
	"lshift":  shift(func(b uint32, n int) uint32 { return b << n }),
	"rshift":  shift(func(b uint32, n int) uint32 { return b >> n }),
	"arshift": shift(func(b uint32, n int) uint32 { return uint32(int32(b) >> n) }),
	"rol":     shift(bits.RotateLeft32),
	"ror":     shift(func(b uint32, n int) uint32 { return bits.RotateLeft32(b, -n) }),
	"bswap": func(t *lua.Thread, args []lua.Value) []lua.Value {
		return bitResult(t, bits.ReverseBytes32(bitArg(t, args, 0)))
	},
	"tohex": func(t *lua.Thread, args []lua.Value) []lua.Value {
		b, n, digits := bitArg(t, args, 0), int32(8), "0123456789abcdef"
		if len(args) > 1 {
			n = int32(bitArg(t, args, 1))
		}
		if n < 0 {
			n, digits = -max(n, -8), "0123456789ABCDEF"
		}
		text := make([]byte, min(n, 8))
		for i := len(text) - 1; i >= 0; i-- {
			text[i] = digits[b&15]
			b >>= 4
		}
		return t.Return(lua.String(string(text)))
	},
}
