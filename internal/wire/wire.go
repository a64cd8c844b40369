// Package wire reads and appends the fields of Kindred's binary messages: big-endian integers, varints and
// length-prefixed byte strings. ParseInt reads the decimal integers of the Redis protocol, and AppendPatch encodes the
// difference between two byte strings.
package wire

import (
	"encoding/binary"
	"math/bits"
)

// Key is a database number and a key name. It is an alias of an unnamed struct, so it is assignable to and from
// object.Key, which this package is below.
type Key = struct {
	DB   uint8
	Name string
}

// Reader decodes a message from front to back. Failure is sticky: after a read past the end, a bad varint or a call
// of Fail, nothing is left to read and every method returns a zero value. So a caller reads all fields and checks once,
// with Err or Failed. Only Text and Key allocate; returned slices share memory with the message.
type Reader struct {
	b      []byte
	failed bool
}

// NewReader returns a reader of b.
func NewReader(b []byte) Reader { return Reader{b: b} }

// Len is the number of unread bytes. It is 0 after a failure, which ends a loop on Len() > 0.
func (r *Reader) Len() int { return len(r.b) }

// Fail marks the message as malformed, for checks that the caller makes itself.
func (r *Reader) Fail() { r.b, r.failed = nil, true }

// Failed reports whether a read has failed or Fail was called.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether the whole message was read without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.b) == 0 }

// Err returns nil if the reader is Done, and otherwise malformed.
func (r *Reader) Err(malformed error) error {
	if r.Done() {
		return nil
	}
	return malformed
}

// Peek returns the unread bytes without consuming them.
func (r *Reader) Peek() []byte { return r.b }

// Rest consumes and returns the unread bytes.
func (r *Reader) Rest() []byte { return r.Take(uint64(len(r.b))) }

// Take reads n bytes. Appending to them does not overwrite the message.
func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.Fail()
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

// Bool reads a byte that must be 0 or 1.
func (r *Reader) Bool() bool {
	c := r.Byte()
	if c > 1 {
		r.Fail()
	}
	return c == 1
}

// Uint16 reads a big-endian integer of 2 bytes.
func (r *Reader) Uint16() uint16 {
	if b := r.Take(2); len(b) == 2 {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

// Uint32 reads a big-endian integer of 4 bytes.
func (r *Reader) Uint32() uint32 {
	if b := r.Take(4); len(b) == 4 {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// Uint64 reads a big-endian integer of 8 bytes.
func (r *Reader) Uint64() uint64 {
	if b := r.Take(8); len(b) == 8 {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uint64LE reads a little-endian integer of 8 bytes.
func (r *Reader) Uint64LE() uint64 {
	if b := r.Take(8); len(b) == 8 {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads what binary.AppendUvarint wrote.
func (r *Reader) Uvarint() uint64 {
	if b := r.b; len(b) > 0 && b[0] < 0x80 {
		r.b = b[1:]
		return uint64(b[0])
	}
	v, n := LongUvarint(r.b)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

// UvarintMax is Uvarint, and fails if the value is above limit.
func (r *Reader) UvarintMax(limit uint64) uint64 {
	v := r.Uvarint()
	if v > limit {
		r.Fail()
		return 0
	}
	return v
}

// Count reads a number of items that take at least size bytes each, and fails if they cannot follow. A wrong count thus
// makes nobody allocate more than a small multiple of the message.
func (r *Reader) Count(size int) int {
	n := r.Uvarint()
	if left := uint64(len(r.b)); n > left || n*uint64(size) > left {
		r.Fail()
		return 0
	}
	return int(n)
}

// Varint reads what binary.AppendVarint wrote.
func (r *Reader) Varint() int64 {
	v, n := binary.Varint(r.b)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Bytes reads what AppendBytes wrote: a uvarint length and that many bytes.
func (r *Reader) Bytes() []byte {
	if b := r.b; len(b) > 0 && b[0] < 0x80 && int(b[0]) < len(b) {
		end := 1 + int(b[0])
		r.b = b[end:]
		return b[1:end:end]
	}
	return r.Take(r.Uvarint())
}

// Text is Bytes, copied into a string.
func (r *Reader) Text() string { return string(r.Bytes()) }

// Key reads what AppendKey wrote.
func (r *Reader) Key() Key { return Key{DB: r.Byte(), Name: r.Text()} }

// AppendBytes appends the length of p as a uvarint, and p.
func AppendBytes[T ~string | ~[]byte](b []byte, p T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(p))), p...)
}

// AppendKey appends the database number and the length-prefixed name.
func AppendKey(b []byte, key Key) []byte { return AppendBytes(append(b, key.DB), key.Name) }

// AppendBool appends 1 for true and 0 for false.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// LongUvarint is binary.Uvarint for numbers that usually take several bytes, which it decodes without a loop.
func LongUvarint(b []byte) (value uint64, size int) {
	if len(b) < 8 {
		return binary.Uvarint(b)
	}
	x := binary.LittleEndian.Uint64(b)
	ends := ^x & 0x8080808080808080
	if ends == 0 {
		return binary.Uvarint(b)
	}
	x &= ends ^ (ends - 1)
	x = x&0x007f007f007f007f | x&0x7f007f007f007f00>>1
	x = x&0x00003fff00003fff | x&0x3fff00003fff0000>>2
	x = x&0x000000000fffffff | x&0x0fffffff00000000>>4
	return x, bits.TrailingZeros64(ends)/8 + 1
}
