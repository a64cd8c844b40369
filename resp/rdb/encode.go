package rdb

import (
	"cmp"
	"encoding/binary"
	"math"
)

// pieceBytes is about how much of an encoding is collected before it is passed on.
const pieceBytes = 64 << 10

// encoder appends values to b. If it has emit, b is passed on and emptied as it fills, and has the rest at the end.
type encoder struct {
	b    []byte
	emit func(piece []byte) error
}

func (e *encoder) spill() (err error) {
	if e.emit != nil && len(e.b) >= pieceBytes {
		err, e.b = e.emit(e.b), e.b[:0]
	}
	return err
}

// value encodes a value without its type.
func (e *encoder) value(c *Contents, as encoding) error {
	switch {
	case c.Kind == StreamKind:
		return e.stream(c, streamForm(as.kind))
	case c.Elements == nil:
		e.b = appendString(e.b, c.Text)
		return nil
	default:
		return e.elements(c, as)
	}
}

func (e *encoder) elements(c *Contents, as encoding) error {
	earliest := min(c.Earliest, MaxFieldDeadline)
	if as.kind == typeHashMetadata {
		e.b = appendMilliseconds(e.b, earliest)
	}
	e.b = appendLength(e.b, c.Len)
	left := c.Len
	for el := range c.Elements {
		e.b = appendElement(e.b, as.kind, &el, earliest)
		if as.kind == typeString {
			left -= len(el.Value)
		} else {
			left--
		}
		if err := e.spill(); err != nil {
			return err
		}
	}
	if left != 0 {
		return ErrLength
	}
	return nil
}

// appendElement encodes an element for a type. Redis writes a field's deadline first, as its distance from the earliest
// plus 1, or 0 for none. Valkey writes it last, in 8 bytes, or -1 for none.
func appendElement(b []byte, kind byte, el *Element, earliest int64) []byte {
	switch kind {
	case typeString:
		return append(b, el.Value...)
	case typeList:
		return appendString(b, el.Value)
	case typeSet:
		return appendString(b, el.Name)
	case typeZSet2:
		return appendScore(appendString(b, el.Name), el.Score)
	case typeHashMetadata:
		later := uint64(0)
		if el.Deadline > 0 {
			later = uint64(min(el.Deadline, MaxFieldDeadline)-earliest) + 1
		}
		b = appendLength(b, later)
	}
	b = appendString(appendString(b, el.Name), el.Value)
	if kind == typeHashValkey {
		b = appendMilliseconds(b, cmp.Or(el.Deadline, -1))
	}
	return b
}

// Length prefixes.
const (
	short   = 0x00 // 6 bits
	medium  = 0x40 // 14 bits
	long    = 0x80 // 4 bytes follow
	huge    = 0x81 // 8 bytes follow
	special = 0xc0 // no length: a number or compressed
)

func appendLength[T int | uint64](b []byte, length T) []byte {
	n := uint64(length)
	switch {
	case n < 1<<6:
		return append(b, short|byte(n))
	case n < 1<<14:
		return append(b, medium|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, long), uint32(n))
	default:
		return binary.BigEndian.AppendUint64(append(b, huge), n)
	}
}

func appendString[T string | []byte](b []byte, s T) []byte {
	return append(appendLength(b, len(s)), s...)
}

func appendScore(b []byte, score float64) []byte {
	return binary.LittleEndian.AppendUint64(b, math.Float64bits(score))
}

func appendMilliseconds(b []byte, at int64) []byte {
	return binary.LittleEndian.AppendUint64(b, uint64(at))
}
