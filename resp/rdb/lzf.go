package rdb

// In LZF, a control byte c below 32 is followed by c+1 literals. Otherwise its upper three bits are a length, and its
// lower five bits and one more byte are the distance of a back reference.

const (
	// maxRatio is LZF's maximum expansion: three bytes encode at most 264.
	maxRatio = 88
	// maxDistance is how far a reference can point back.
	maxDistance = 8 << 10
)

// appendLZF decompresses until out has at least size bytes, and returns the remaining input. It reports false if the
// input is invalid, or ends before.
func appendLZF(out, in []byte, size int) (_, rest []byte, ok bool) {
	for len(in) > 0 && len(out) < size {
		control := int(in[0])
		in = in[1:]
		if control < 32 {
			n := control + 1
			if n > len(in) {
				return nil, nil, false
			}
			out, in = append(out, in[:n]...), in[n:]
			continue
		}
		n := control >> 5
		if n == 7 && len(in) > 0 {
			n += int(in[0])
			in = in[1:]
		}
		if len(in) == 0 {
			return nil, nil, false
		}
		from := len(out) - ((control&0x1f)<<8 + int(in[0]) + 1)
		in = in[1:]
		if from < 0 {
			return nil, nil, false
		}
		for end := len(out) + n + 2; len(out) < end; { // the reference may include its own output
			out = append(out, out[from:min(len(out), from+end-len(out))]...)
		}
	}
	return out, in, len(out) >= size
}

// lzfReader decompresses a string piece by piece.
type lzfReader struct {
	in   []byte
	out  []byte // the latest piece, after as much as references may need
	left uint64 // bytes that are still to come
}

// next returns about n more bytes, or nil if the input is invalid. They are valid until the next call.
func (z *lzfReader) next(n uint64) []byte {
	z.out = append(z.out[:0], z.out[max(0, len(z.out)-maxDistance):]...)
	start := len(z.out)
	var ok bool
	z.out, z.in, ok = appendLZF(z.out, z.in, start+int(n))
	if !ok || uint64(len(z.out)-start) > z.left {
		return nil
	}
	z.left -= uint64(len(z.out) - start)
	if z.left == 0 && len(z.in) > 0 {
		return nil
	}
	return z.out[start:]
}
