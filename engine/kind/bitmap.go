package kind

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// A bitmap is a string, so its concurrent values are siblings. Bit 0 is the most significant bit of the first byte.
// Bits past the end are 0.

// Bit returns one bit of a bitmap.
func Bit(b []byte, at int64) byte {
	if at>>3 >= int64(len(b)) {
		return 0
	}
	return b[at>>3] >> (7 - at&7) & 1
}

// SetBit sets a bit, which must be within b.
func SetBit(b []byte, at int64, bit byte) {
	mask := byte(0x80) >> (at & 7)
	b[at>>3] &^= mask
	if bit != 0 {
		b[at>>3] |= mask
	}
}

// CountBits returns the number of ones from bit first up to bit last, both within a string.
func CountBits(o *object.Object, first, last int64) (n int64) {
	for at, b := range Pieces(o, int(first>>3), int(last>>3)+1) {
		head, tail := int64(at), int64(at+len(b)-1)
		n += countOnes(b) - int64(bits.OnesCount8(b[0]&^edge(head, first, last)))
		if tail > head {
			n -= int64(bits.OnesCount8(b[len(b)-1] &^ edge(tail, first, last)))
		}
	}
	return n
}

func countOnes(b []byte) int64 {
	n, word := 0, binary.LittleEndian
	for ; len(b) >= 32; b = b[32:] {
		n += bits.OnesCount64(word.Uint64(b)) + bits.OnesCount64(word.Uint64(b[8:])) +
			bits.OnesCount64(word.Uint64(b[16:])) + bits.OnesCount64(word.Uint64(b[24:]))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return int64(n)
}

// edge masks the bits of byte at that are from first to last.
func edge(at, first, last int64) byte {
	mask := byte(0xff)
	if at == first>>3 {
		mask >>= first & 7
	}
	if at == last>>3 {
		mask &= 0xff << (7 - last&7)
	}
	return mask
}

// FindBit returns the first bit in [first, last] with the given value, or -1. Both bounds must be within the string.
func FindBit(o *object.Object, bit byte, first, last int64) int64 {
	other := uint64(bit) - 1 // a word of the other value
	for start, b := range Pieces(o, int(first>>3), int(last>>3)+1) {
		for at := int64(start); len(b) > 0; at, b = at+1, b[1:] {
			for len(b) > 8 && binary.LittleEndian.Uint64(b) == other {
				at, b = at+8, b[8:]
			}
			if c := (b[0] ^ byte(other)) & edge(at, first, last); c != 0 {
				return at<<3 + int64(bits.LeadingZeros8(c))
			}
		}
	}
	return -1
}

// BitOperation is an operation of BITOP.
type BitOperation uint8

// The operations.
const (
	BitAnd BitOperation = iota
	BitOr
	BitXor
	BitNot   // of one bitmap
	BitDiff  // set in the first bitmap and in none of the others
	BitDiff1 // set in one of the others and not in the first
	BitAndOr // set in the first and in one of the others
	BitOne   // set in exactly one bitmap
)

// combineBytes is how much of each string CombineBits has in memory at a time.
const combineBytes = 256 << 10

// CombineBits returns the result of an operation on strings, any of which may be nil. size is that of the longest.
func CombineBits(how BitOperation, sources []*object.Object, size int) []byte {
	parts := make([][]byte, len(sources))
	combineAt := func(at int) []byte {
		for i, o := range sources {
			parts[i] = Substring(o, at, at+combineBytes)
		}
		return combineParts(how, min(combineBytes, size-at), parts)
	}
	out := combineAt(0)
	out = mem.GrowShared(out, size-len(out))
	for len(out) < size {
		out = append(out, combineAt(len(out))...)
	}
	return out
}

func combineParts(how BitOperation, size int, bitmaps [][]byte) []byte {
	first, others := bitmaps[0], bitmaps[1:]
	switch how {
	case BitNot:
		return invert(fold(BitOr, size, bitmaps))
	case BitDiff:
		return intersect(invert(fold(BitOr, size, others)), first)
	case BitDiff1:
		return intersect(fold(BitOr, size, others), invert(fold(BitOr, size, bitmaps[:1])))
	case BitAndOr:
		return intersect(fold(BitOr, size, others), first)
	case BitOne:
		return exactlyOne(size, bitmaps)
	default:
		return fold(how, size, bitmaps)
	}
}

// fold applies BitAnd, BitOr or BitXor to bitmaps, and returns a new one of a size that none of them exceeds.
func fold(how BitOperation, size int, bitmaps [][]byte) []byte {
	out := make([]byte, size)
	copy(out, bitmaps[0])
	for _, b := range bitmaps[1:] {
		combine(how, out, b)
	}
	return out
}

// invert flips the bits of out and returns it.
func invert(out []byte) []byte {
	rest := out
	for ; len(rest) >= 8; rest = rest[8:] {
		binary.LittleEndian.PutUint64(rest, ^binary.LittleEndian.Uint64(rest))
	}
	for i := range rest {
		rest[i] = ^rest[i]
	}
	return out
}

// intersect clears the bits of out that b does not have, and returns it.
func intersect(out, b []byte) []byte {
	combine(BitAnd, out, b)
	return out
}

func exactlyOne(size int, bitmaps [][]byte) []byte {
	some, several, again := make([]byte, size), make([]byte, size), make([]byte, size)
	for _, b := range bitmaps {
		copy(again, some)
		combine(BitOr, several, intersect(again, b))
		combine(BitOr, some, b)
	}
	return intersect(some, invert(several))
}

// combine applies an operation to out and b, in place. b must not be longer than out.
func combine(how BitOperation, out, b []byte) {
	i := 0
	for ; i+8 <= len(b); i += 8 {
		x, y := binary.LittleEndian.Uint64(out[i:]), binary.LittleEndian.Uint64(b[i:])
		switch how {
		case BitAnd:
			x &= y
		case BitOr:
			x |= y
		default:
			x ^= y
		}
		binary.LittleEndian.PutUint64(out[i:], x)
	}
	for ; i < len(b); i++ {
		switch how {
		case BitAnd:
			out[i] &= b[i]
		case BitOr:
			out[i] |= b[i]
		default:
			out[i] ^= b[i]
		}
	}
	if how == BitAnd {
		clear(out[len(b):])
	}
}

// Overflow selects how a number that does not fit its bit field is handled.
type Overflow uint8

// The modes of BITFIELD's OVERFLOW.
const (
	Wrap     Overflow = iota // the lower bits are kept
	Saturate                 // the nearest number that fits is stored
	Refuse                   // nothing is changed
)

// BitNumber is the integer type of a bit field: 1 to 64 bits if signed, 1 to 63 if unsigned.
type BitNumber struct {
	Signed bool
	Bits   uint8
}

func (t BitNumber) mask() uint64 { return math.MaxUint64 >> (64 - t.Bits) }

func (t BitNumber) limits() (least, most int64) {
	if t.Signed {
		most = int64(t.mask() >> 1)
		return -most - 1, most
	}
	return 0, int64(t.mask())
}

// value interprets the low bits of a word.
func (t BitNumber) value(word uint64) int64 {
	if t.Signed {
		return int64(word<<(64-t.Bits)) >> (64 - t.Bits)
	}
	return int64(word & t.mask())
}

// Get returns the number that begins at a bit.
func (t BitNumber) Get(b []byte, at int64) int64 {
	var word uint64
	for i := range int64(t.Bits) {
		word = word<<1 | uint64(Bit(b, at+i))
	}
	return t.value(word)
}

// Put writes n, which must fit the type, at a bit offset. b must be long enough.
func (t BitNumber) Put(b []byte, at, n int64) {
	for i := range int64(t.Bits) {
		SetBit(b, at+i, byte(uint64(n)>>(int64(t.Bits)-1-i)&1))
	}
}

// Fit converts n to the type's range, or reports false if the overflow is refused. As in Redis, a negative n overflows
// an unsigned type upwards.
func (t BitNumber) Fit(n int64, how Overflow) (int64, bool) {
	least, most := t.limits()
	switch {
	case n > most, n < least && !t.Signed:
		return t.over(n, most, how)
	case n < least:
		return t.over(n, least, how)
	default:
		return n, true
	}
}

// Add returns n+delta, and handles overflow like Fit.
func (t BitNumber) Add(n, delta int64, how Overflow) (int64, bool) {
	least, most := t.limits()
	sum := int64(uint64(n) + uint64(delta))
	switch {
	case delta > 0 && (sum < n || sum > most):
		return t.over(sum, most, how)
	case delta < 0 && (sum > n || sum < least):
		return t.over(sum, least, how)
	default:
		return sum, true
	}
}

func (t BitNumber) over(n, nearest int64, how Overflow) (int64, bool) {
	switch how {
	case Wrap:
		return t.value(uint64(n)), true
	case Saturate:
		return nearest, true
	default:
		return 0, false
	}
}
