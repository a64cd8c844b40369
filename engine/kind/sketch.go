package kind

import (
	"bytes"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// A HyperLogLog is a string that holds a sketch, as in Redis. Concurrent sketches are shown as one value, their union,
// which ranks among the siblings as the newest of them.

// sketched returns the newest value of a string's cell, joined with the others when it is a sketch.
func sketched(c *object.Cell) []byte {
	newest := c.Newest().Value()
	if len(c.Versions) == 1 || !IsHLL(newest) {
		return newest
	}
	return joinSketches(c.Versions, newest)
}

// joinSketches joins a sketch with those among some versions.
func joinSketches(versions []causal.Version, sketch []byte) []byte {
	all := [][]byte{sketch}
	for i := range versions {
		if v := versions[i].Value(); IsHLL(v) {
			all = append(all, v)
		}
	}
	joined, err := HLLJoin(all...)
	if err != nil {
		panic("kind: what is a sketch cannot be joined") // Is has validated it
	}
	return joined
}

// otherValues returns the siblings of a string's visible value, from newest to oldest.
func otherValues(c *object.Cell) []Sibling {
	var out []Sibling
	joined := len(c.Versions) > 1 && IsHLL(c.Newest().Value())
	for i := len(c.Versions) - 2; i >= 0; i-- {
		v := &c.Versions[i]
		value := v.Value()
		if IsHLL(value) {
			if joined {
				continue
			}
			value, joined = joinSketches(c.Versions[:i], value), true
		}
		out = append(out, Sibling{Dot: v.Dot, Value: value})
	}
	return out
}

// putSeen writes a value as a sibling of those that the client has not seen. A sketch absorbs the other sketches: they
// would be shown as one anyway, and nothing would limit their number as separate versions.
func putSeen(e *object.Edit, value []byte, seen causal.Context) {
	c := e.Cell(object.ValueCell)
	if c == nil || !IsHLL(value) {
		e.PutSeen(object.ValueCell, value, seen)
		return
	}
	e.PutBeside(object.ValueCell, joinSketches(c.Versions, value), func(v *causal.Version) bool {
		return !seen.Covers(v.Dot) && !IsHLL(v.Value())
	})
}

// SketchText returns a string for the functions on sketches. One that is too long for a sketch is cut, but not so much
// that it could be one.
func SketchText(o *object.Object) []byte { return Substring(o, 0, hllHeaderSize+2*hllRegisters+1) }

// DenseSketchHeader returns the header of a string that is a dense sketch without siblings, and otherwise nil.
func DenseSketchHeader(o *object.Object) []byte {
	if o == nil {
		return nil
	}
	if cells := o.Prefixed(stringPrefix); len(cells) != 1 || len(cells[0].Versions) != 1 || Length(o) != denseSize {
		return nil
	}
	header := Substring(o, 0, hllHeaderSize)
	if !bytes.HasPrefix(header, []byte(hllMagic)) || header[encodingAt] != hllDense {
		return nil
	}
	return header
}

// AddToDenseSketch is HLLAdd for a key that has a DenseSketchHeader. It overwrites only the raised registers, so the
// log and the replicas do not get all 12 KB. If there are none, it still makes a new version.
func AddToDenseSketch(e *object.Edit, header []byte, elements [][]byte) (changed int) {
	const group, groupBytes = 4, 3 // registers that fill whole bytes
	for _, element := range elements {
		i, rank := hllLocate(element)
		at := hllHeaderSize + i/group*groupBytes
		if b := Substring(e.Object(), at, at+groupBytes); getRegister(b, i%group) < rank {
			b = bytes.Clone(b)
			setRegister(b, i%group, rank)
			Overwrite(e, at, b)
			changed++
		}
	}
	if changed == 0 {
		Overwrite(e, 0, nil)
	} else if flags := header[outdatedAt]; flags&hllOutdated == 0 {
		Overwrite(e, outdatedAt, []byte{flags | hllOutdated})
	}
	return changed
}
