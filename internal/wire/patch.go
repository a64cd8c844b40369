package wire

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// A patch describes bytes in terms of an earlier version of them, the base. It has the length of the base, and then
// any number of steps: new bytes with their length, and the offset and length of a part of the base. The numbers are
// uvarints.

// A part of the base is used if it has minMatch bytes or more, and has moved by up to maxShift, or as far as the end.
const minMatch, maxShift = 16, 64

// AppendPatch appends a patch that turns base into target. It gives up and reports false once half of target is new.
func AppendPatch(b, base, target []byte) (_ []byte, short bool) {
	start, done := len(b), 0
	b = binary.AppendUvarint(b, uint64(len(base)))
	for i, shift := 0, 0; i+minMatch <= len(target) && len(b)-start+i-done < len(target)/2; {
		part := [minMatch]byte(target[i:])
		at := guessMatch(base, &part, i+shift, i+len(base)-len(target))
		if at < 0 && i > done { // where a match has just ended, the part is mostly new
			at = searchMatch(base, part[:], i+shift)
		}
		if at < 0 {
			i += max(minMatch, (i-done)/2) // a match is extended backwards, so few probes lose little
			continue
		}
		back := commonSuffix(base[:at], target[done:i])
		i, at = i-back, at-back
		n := commonPrefix(base[at:], target[i:])
		b = appendStep(b, target[done:i], at, n)
		shift, i, done = at-i, i+n, i+n
	}
	if len(b)-start+len(target)-done >= len(target)/2 {
		return b[:start], false
	}
	return appendStep(b, target[done:], 0, 0), true
}

func appendStep(b, fresh []byte, offset, length int) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(AppendBytes(b, fresh), uint64(offset)), uint64(length))
}

// guessMatch returns one of two offsets if base has part there, and otherwise -1.
func guessMatch(base []byte, part *[minMatch]byte, guess, other int) int {
	for _, at := range [...]int{guess, other} {
		if at >= 0 && at <= len(base)-minMatch && [minMatch]byte(base[at:]) == *part {
			return at
		}
	}
	return -1
}

// searchMatch returns an offset of part in base that is near another, or -1 if there is none.
func searchMatch(base, part []byte, near int) int {
	from := min(max(near-maxShift, 0), len(base))
	if at := bytes.Index(base[from:min(from+2*maxShift+minMatch, len(base))], part); at >= 0 {
		return from + at
	}
	return -1
}

const word = 8

func commonPrefix(a, b []byte) (n int) {
	const block = 256
	end := min(len(a), len(b))
	for n+block <= end && bytes.Equal(a[n:n+block], b[n:n+block]) {
		n += block
	}
	for n+4*word <= end && equalWords((*[4 * word]byte)(a[n:]), (*[4 * word]byte)(b[n:])) {
		n += 4 * word
	}
	for ; n+word <= end; n += word {
		if x := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); x != 0 {
			return n + bits.TrailingZeros64(x)/8
		}
	}
	for n < end && a[n] == b[n] {
		n++
	}
	return n
}

// equalWords is *a == *b, without the call to the runtime.
func equalWords(a, b *[4 * word]byte) bool {
	return [2 * word]byte(a[:]) == [2 * word]byte(b[:]) && [2 * word]byte(a[2*word:]) == [2 * word]byte(b[2*word:])
}

func commonSuffix(a, b []byte) (n int) {
	end := min(len(a), len(b))
	for ; n+word <= end; n += word {
		x := binary.BigEndian.Uint64(a[len(a)-n-word:]) ^ binary.BigEndian.Uint64(b[len(b)-n-word:])
		if x != 0 {
			return n + bits.TrailingZeros64(x)/8
		}
	}
	for n < end && a[len(a)-n-1] == b[len(b)-n-1] {
		n++
	}
	return n
}

// ApplyPatch appends the target of a patch. It reports false if the patch is malformed, or its base had another length.
func ApplyPatch(b, base, patch []byte) (_ []byte, ok bool) {
	r := NewReader(patch)
	ok = r.Uvarint() == uint64(len(base))
	for ok && r.Len() > 0 && !r.Failed() {
		b = append(b, r.Bytes()...)
		rest := base[r.UvarintMax(uint64(len(base))):]
		b = append(b, rest[:r.UvarintMax(uint64(len(rest)))]...)
	}
	return b, ok && !r.Failed()
}
