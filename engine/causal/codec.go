package causal

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/internal/wire"
)

// ErrCorrupt means that bytes are not a context.
var ErrCorrupt = errors.New("corrupt context")

// DotSize is the length of an encoded dot.
const DotSize = 24

// AppendDot appends node, birth and time, in 8 bytes each. Births and times are of one magnitude, and decoding is on
// the path of every command.
func AppendDot(b []byte, d Dot) []byte {
	var encoded [DotSize]byte
	putDot(&encoded, d)
	return append(b, encoded[:]...)
}

func putDot(b *[DotSize]byte, d Dot) {
	binary.BigEndian.PutUint64(b[:], uint64(d.Node))
	binary.BigEndian.PutUint64(b[8:], uint64(d.Birth))
	binary.BigEndian.PutUint64(b[16:], uint64(d.Time))
}

// ReadDot is the inverse of AppendDot.
func ReadDot(r *wire.Reader) (d Dot) {
	if b := r.Take(DotSize); len(b) == DotSize {
		d.Node, d.Birth = Node(binary.BigEndian.Uint64(b)), Time(binary.BigEndian.Uint64(b[8:]))
		d.Time = Time(binary.BigEndian.Uint64(b[16:]))
	}
	return d
}

// AppendContext appends the encoding of c: the number of entries, and each as a dot.
func AppendContext(b []byte, c Context) []byte {
	b = binary.AppendUvarint(b, uint64(len(c)))
	for _, e := range c {
		b = AppendDot(b, Dot(e))
	}
	return b
}

// DecodeContext reads a context from the front of b into dst[:0] and returns it with the remaining bytes. Only the
// canonical form is accepted: entries in order, one per actor, no zero time.
func DecodeContext(dst Context, b []byte) (Context, []byte, error) {
	r := wire.NewReader(b)
	dst = dst[:0]
	for range r.Count(DotSize) {
		e := Entry(ReadDot(&r))
		if e.Time == 0 || len(dst) > 0 && dst[len(dst)-1].Actor.Compare(e.Actor) >= 0 {
			return nil, nil, ErrCorrupt
		}
		dst = append(dst, e)
	}
	if r.Failed() {
		return nil, nil, ErrCorrupt
	}
	return dst, r.Peek(), nil
}
