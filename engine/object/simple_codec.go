package object

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/wire"
)

// All counts and indexes of a simple object, and the heads of its cells, take one byte.
const (
	maxSimpleActors = causal.PruneAbove - 1 // so it needs no pruning either
	maxSimpleName   = 31
)

var le = binary.LittleEndian

// headShift returns how far the length of a name is shifted in the head of a cell.
func headShift(tags byte) uint8 {
	if tags&tagShort != 0 {
		return 2
	}
	return 1
}

// Decode is DecodePacked, and reports false unless the object is simple. It shares memory with b.
func (o *Simple) Decode(b []byte, self causal.Node) bool {
	o.Reset()
	if len(b) == 0 || b[0] > maxSimpleActors {
		return false
	}
	var tags byte
	actors, b := b[0], b[1:]
	for range actors {
		if len(b) < 1+2*8 || (b[0]&tagSelf == 0 && (len(b) < 1+3*8 || b[0]&tagBirth != 0)) {
			return false
		}
		e := causal.Entry{Node: self}
		if tags, b = b[0], b[1:]; tags&tagSelf == 0 {
			e.Node, b = causal.Node(le.Uint64(b)), b[8:]
		}
		e.Birth, e.Time, b = causal.Time(le.Uint64(b)), causal.Time(le.Uint64(b[8:])), b[16:]
		if tags&tagBirth != 0 {
			o.Birth = e.Birth
		}
		if tags&tagValue != 0 {
			o.Value.Dot, o.Value.Name = causal.Dot(e), ValueCell
		}
		o.Base = append(o.Base, e)
	}
	if o.Value.Name != "" {
		o.Value.Payload = b
		return true
	}
	if len(b) == 0 || b[0] >= 0x80 {
		return false
	}
	cells, b := b[0], b[1:]
	for ; cells > 0 && b != nil; cells-- {
		b = o.decodeCell(b, headShift(tags))
	}
	return b != nil && len(b) == 0 && (o.Exists() || o.Expiry.Time == 0)
}

// decodeCell returns what follows a cell, or nil if the object is not simple.
func (o *Simple) decodeCell(b []byte, shift uint8) (rest []byte) {
	if len(b) == 0 || b[0]&(1<<shift-1) != 0 { // siblings, or a name with a hash
		return nil
	}
	end := 1 + int(b[0]>>shift)
	if b[0] >= 0x80 || end >= len(b) {
		return nil
	}
	c, b, actor := o.addCell(CellName(view(b[1:end]))), b[end:], 0
	if len(o.Base) > 1 {
		actor, b = int(b[0]), b[1:]
	}
	age, n := binary.Uvarint(b)
	size, m := binary.Uvarint(b[max(n, 0):])
	if c == nil || actor >= len(o.Base) || n <= 0 || m <= 0 || age >= uint64(o.Base[actor].Time) ||
		size > uint64(len(b)-n-m) {
		return nil
	}
	c.Dot, c.Payload = causal.Dot(o.Base[actor]), b[n+m:][:size]
	c.Time -= causal.Time(age)
	return b[n+m:][size:]
}

// Fits reports whether the object can be encoded after its change.
func (o *Simple) Fits() bool {
	return o.Exists() && len(o.Context) <= maxSimpleActors && o.NumCells() < 0x80
}

// Append is AppendPacked, for an object that Fits.
func (o *Simple) Append(b []byte, self causal.Node) []byte {
	cells, common, plain := o.NumCells(), byte(0), false
	if cells > 2 && cells <= maxShort {
		common = tagShort
	}
	b = append(b, byte(len(o.Context)))
	for _, e := range o.Context {
		tags := common
		if cells == 1 && o.Value.Dot == causal.Dot(e) {
			tags, plain = tagValue, true
		}
		b = appendPackedEntry(b, e, tags, self, o.Birth)
	}
	if plain {
		return append(b, o.Value.Payload...)
	}
	b = append(b, byte(cells))
	for i := range cells {
		c, actor := o.cell(i), 0
		b = append(append(b, byte(len(c.Name))<<headShift(common)), c.Name...)
		if len(o.Context) > 1 {
			actor = actorIndex(o.Context, c.Actor)
			b = append(b, byte(actor))
		}
		b = wire.AppendBytes(binary.AppendUvarint(b, uint64(o.Context[actor].Time-c.Time)), c.Payload)
	}
	return b
}

// AppendWhole is the function Append, likewise.
func (o *Simple) AppendWhole(b []byte) []byte {
	b = append(causal.AppendContext(b, o.Context), byte(o.NumCells()))
	for i := range o.NumCells() {
		c := o.cell(i)
		b = append(wire.AppendBytes(b, c.Name), 1, byte(actorIndex(o.Context, c.Actor)))
		b = wire.AppendBytes(binary.BigEndian.AppendUint64(b, uint64(c.Time)), c.Payload)
	}
	return b
}
