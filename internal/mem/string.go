package mem

import "unsafe"

// AppendString is Append for a string.
func AppendString(b []byte, s string) []byte {
	if len(s) <= piece {
		return append(b, s...)
	}
	return appendLong(b, s)
}

func appendLong(b []byte, s string) []byte {
	return Append(b, unsafe.Slice(unsafe.StringData(s), len(s)))
}

// String returns a copy of b as a string.
func String(b []byte) string {
	if len(b) <= piece {
		return string(b)
	}
	return unsafe.String(unsafe.SliceData(Append(Uninitialized(len(b)), b)), len(b))
}

// Clone is strings.Clone.
func Clone(s string) string { return String(unsafe.Slice(unsafe.StringData(s), len(s))) }

// Resize returns a copy of b with a capacity of exactly size. As with Uninitialized, the spare capacity is not zeroed.
func Resize(b []byte, size int) []byte {
	if size <= piece {
		return append(make([]byte, 0, size), b...)
	}
	return Append(Uninitialized(size)[:0:size], b)
}

// AsString returns b as a string without copying it. b must not change while the string is in use.
func AsString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
