package object

import (
	"bytes"
	"math"
)

// Sieve is for the cells of a collection that have a payload, as the newest of their versions.
type Sieve struct {
	Kind    Kind
	Payload []byte
	// Back has the walk begin at the last cell.
	Back bool
	// Most is how many cells are looked at; 0: all.
	Most int64
}

// Sifter are rows that tell by its bytes that a cell lacks a payload. That takes less than to decode it.
type Sifter interface {
	// Sift visits the cells that a sieve is for, each with how many the walk has passed before. The walk begins at a
	// name, as that of Each or Back.
	Sift(s Sieve, at CellName, visit func(passed int64, c *Cell) bool)
}

// Sift visits the cells that a sieve is for, wherever they are kept, each with how many the walk has passed before.
func (o *Object) Sift(s Sieve, visit func(passed int64, c *Cell) bool) {
	if s.Most == 0 {
		s.Most = math.MaxInt64
	}
	first, end := CellName([]byte{byte(s.Kind)}), CellName([]byte{byte(s.Kind) + 1})
	if k := o.Outline; k != nil && len(k.Changed) == 0 {
		if rows, ok := k.Rows.(Sifter); ok {
			at := k.raised(first)
			if s.Back {
				at = k.lowered(end)
			}
			rows.Sift(s, at, visit)
			return
		}
	}
	cells := o.From(first)
	if s.Back {
		cells = o.Back(end)
	}
	passed := int64(0)
	for c := range cells {
		if c.Name.Kind() != s.Kind || passed == s.Most ||
			bytes.Equal(c.Newest().Payload, s.Payload) && !visit(passed, c) {
			return
		}
		passed++
	}
}
