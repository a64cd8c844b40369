package object

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
)

// Simple is a string or counter that a single actor of the store has written, as most keys of a cache are. It has no
// siblings and nothing to settle, so a write can change it without an Edit. Its encoding is that of AppendPacked.
type Simple struct {
	// Dot is the only entry of the context. The methods that write give it to their cells.
	Dot causal.Dot
	// These are all its cells, in name order.
	Expiry, Value, Increment SimpleCell

	deadline [8]byte // the payload of a new Expiry
	room     [48]byte
}

// SimpleCell is a cell with one version. Its Time is 0 if it is absent.
type SimpleCell struct {
	Name    CellName
	Time    causal.Time
	Payload []byte
}

// Exists reports whether the key has a value or an increment.
func (o *Simple) Exists() bool { return o.Value.Time|o.Increment.Time != 0 }

// Deadline is Object.Deadline.
func (o *Simple) Deadline() int64 {
	if o.Expiry.Time == 0 || o.Expiry.Time < o.Value.Time {
		return NoDeadline
	}
	return DecodeDeadline(o.Expiry.Payload)
}

// Clear removes all cells.
func (o *Simple) Clear() { o.Expiry, o.Value, o.Increment = SimpleCell{}, SimpleCell{}, SimpleCell{} }

// SetValue replaces all cells with a value, which is not copied.
func (o *Simple) SetValue(value []byte) {
	o.Clear()
	o.Value = SimpleCell{ValueCell, o.Dot.Time, value}
}

// SetDeadline is Edit.SetDeadline.
func (o *Simple) SetDeadline(at int64) {
	o.Expiry = SimpleCell{ExpiryCell, o.Dot.Time, binary.BigEndian.AppendUint64(o.deadline[:0], uint64(at))}
}

// Buffer returns an empty slice for the name and payload of Increment.
func (o *Simple) Buffer() []byte { return o.room[:0] }

// Digest returns the digest of the context.
func (o *Simple) Digest() causal.Digest { return causal.Context{causal.Entry(o.Dot)}.Digest() }

const (
	simpleTags        = tagSelf | tagBirth
	simpleContextSize = 2 + 2*8
	maxSimpleName     = 31 // the head of its cell is one byte in both forms
)

// headShift returns how far the length of a name is shifted in the head of a cell.
func headShift(tags byte) uint8 {
	if tags&tagShort != 0 {
		return 2
	}
	return 1
}

// Decode is DecodePacked, and reports false unless the object is simple. It shares memory with b.
func (o *Simple) Decode(b []byte, self causal.Node) bool {
	if len(b) < simpleContextSize || b[0] != 1 || b[1]&simpleTags != simpleTags {
		return false
	}
	o.Clear()
	o.Dot.Node, o.Dot.Birth = self, causal.Time(binary.LittleEndian.Uint64(b[2:]))
	o.Dot.Time = causal.Time(binary.LittleEndian.Uint64(b[10:]))
	tags, b := b[1], b[simpleContextSize:]
	if tags&tagValue != 0 {
		o.SetValue(b)
		return true
	}
	if len(b) == 0 {
		return false
	}
	cells, b := b[0], b[1:]
	for ; cells > 0 && b != nil; cells-- {
		b = o.decodeCell(b, headShift(tags))
	}
	return b != nil && len(b) == 0
}

// decodeCell returns what follows a cell, or nil if the object is not simple.
func (o *Simple) decodeCell(b []byte, shift uint8) (rest []byte) {
	if len(b) == 0 || b[0]&(1<<shift-1) != 0 { // siblings, or a name with a hash
		return nil
	}
	end := 1 + int(b[0]>>shift)
	if end > min(len(b), 1+maxSimpleName) {
		return nil
	}
	name, b := CellName(view(b[1:end])), b[end:]
	c := &o.Increment
	switch {
	case name == ExpiryCell:
		c = &o.Expiry
	case name == ValueCell:
		c = &o.Value
	case name.Kind() != String:
		return nil
	}
	age, n := binary.Uvarint(b)
	size, m := binary.Uvarint(b[max(n, 0):])
	if c.Time != 0 || n <= 0 || m <= 0 || age >= uint64(o.Dot.Time) || size > uint64(len(b)-n-m) {
		return nil
	}
	*c = SimpleCell{name, o.Dot.Time - causal.Time(age), b[n+m:][:size]}
	return b[n+m:][size:]
}

// Append is AppendPacked, for an object that Exists.
func (o *Simple) Append(b []byte) []byte {
	tags, cells := byte(simpleTags), byte(min(o.Expiry.Time, 1)+min(o.Value.Time, 1)+min(o.Increment.Time, 1))
	if cells == 1 && o.Value.Time == o.Dot.Time {
		tags |= tagValue
	} else if cells > 2 {
		tags |= tagShort
	}
	b = binary.LittleEndian.AppendUint64(append(b, 1, tags), uint64(o.Dot.Birth))
	b = binary.LittleEndian.AppendUint64(b, uint64(o.Dot.Time))
	if tags&tagValue != 0 {
		return append(b, o.Value.Payload...)
	}
	b = append(b, cells)
	for _, c := range [...]*SimpleCell{&o.Expiry, &o.Value, &o.Increment} {
		if c.Time != 0 {
			b = append(append(b, byte(len(c.Name))<<headShift(tags)), c.Name...)
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(o.Dot.Time-c.Time)), uint64(len(c.Payload)))
			b = append(b, c.Payload...)
		}
	}
	return b
}
