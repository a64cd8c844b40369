package record

import (
	"encoding/binary"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

const (
	// maxPageCells leaves one bit of a byte in the index.
	maxPageCells = 128
	// maxPageBytes is well above what a Layout usually keeps in a record.
	maxPageBytes = 16 << 10
	// maxLengthBytes and maxDotBytes bound the encodings of a length in a page, and of an actor's index with a time.
	maxLengthBytes, maxDotBytes = 3, 3 + binary.MaxVarintLen64
)

// With implements object.Page.
func (p *page) With(changed []object.Cell) (k *object.Outline, ok bool) {
	size, ok := p.sizeWith(changed)
	if !ok {
		return nil, false
	}
	out, bytes := newPage(p.arena), p.outline.Arena.Bytes
	out.actors, out.data, out.ends = append(out.actors, p.actors...), bytes(size), bytes(2*(p.len()+len(changed)))
	k = &out.outline
	k.Counts, k.Bytes = append(k.Counts, p.outline.Counts...), p.outline.Bytes

	var moves pageMoves
	var versions [1]causal.Version
	next := 0
	for i := range changed {
		c := &changed[i]
		at, found := p.search(c.Name)
		out.copyCells(p, next, at, &moves)
		before := object.Cell{Name: c.Name}
		if next = at; found {
			_, value := p.entry(at)
			before.Versions, next = p.actors.decode(versions[:0], value), at+1
		}
		k.Replace(&before, c)
		if len(c.Versions) > 0 {
			out.data = out.actors.encode(wire.AppendBytes(out.data, c.Name), c.Versions)
			out.ends = le.AppendUint16(out.ends, uint16(len(out.data)))
		}
	}
	out.copyCells(p, next, p.len(), &moves)
	if n := out.len(); n == 0 || n > maxPageCells {
		return nil, n == 0
	}
	out.updateIndex(p, changed, &moves)
	return k, true
}

// sizeWith returns an upper bound on the data after changes. It reports false unless they may fit, and are of the
// page's type.
func (p *page) sizeWith(changed []object.Cell) (size int, ok bool) {
	owner := changed[0].Name.Owner()
	if len(changed) > maxPageCells || (len(p.outline.Counts) > 0 && p.outline.Counts[0].Kind != owner) {
		return 0, false
	}
	size = len(p.data)
	for i := range changed {
		c := &changed[i]
		if c.Name.Owner() != owner {
			return 0, false
		}
		size += maxLengthBytes + len(c.Name)
		for j := range c.Versions {
			size += maxDotBytes + maxLengthBytes + c.Versions[j].Len()
		}
	}
	return size, size <= maxPageBytes
}

// pageMoves has for each cell of an old page 1 plus its position in the new one, or 0 if it was changed.
type pageMoves [maxPageCells]uint8

// copyCells appends the cells of another page in [first, end).
func (p *page) copyCells(from *page, first, end int, moves *pageMoves) {
	shift, n := len(p.data)-from.start(first), p.len()
	p.data = append(p.data, from.data[from.start(first):from.start(end)]...)
	p.ends = append(p.ends, from.ends[2*first:2*end]...)
	if shift != 0 {
		addToEach(p.ends[2*n:], shift)
	}
	if len(from.index) > 0 {
		moved := moves[first:end]
		for i := range moved {
			moved[i] = uint8(1 + n + i)
		}
	}
}

// addToEach adds to numbers of 2 bytes, four at a time. No result may overflow or be negative.
func addToEach(numbers []byte, delta int) {
	for ; len(numbers) >= 8; numbers = numbers[8:] {
		le.PutUint64(numbers, le.Uint64(numbers)+uint64(delta)*0x0001_0001_0001_0001)
	}
	for ; len(numbers) >= 2; numbers = numbers[2:] {
		le.PutUint16(numbers, le.Uint16(numbers)+uint16(delta))
	}
}

// updateIndex fills the index of a new page from that of the old one and the changes.
func (p *page) updateIndex(old *page, changed []object.Cell, moves *pageMoves) {
	index, kept := p.outline.Arena.Bytes(len(old.index) + 2*len(changed))[:len(old.index)], 0
	for _, ref := range old.index {
		if to := moves[ref/2]; to > 0 {
			index[kept] = 2*(to-1) + ref%2
			kept++
		}
	}
	p.index = index[:kept]
	var buf [64]byte
	for i := range changed {
		c := &changed[i]
		for which := 0; len(c.Versions) > 0 && which < kind.Indexes(c.Name); which++ {
			at, _ := p.search(c.Name)
			name := object.CellName(mem.AsString(kind.AppendIndexName(buf[:0], c, which)))
			p.index = slices.Insert(p.index, p.searchIndex(name), byte(2*at+which))
		}
	}
}

// A record has a page as its length (2 bytes, big-endian), its type (1), the numbers of cells (1) and of attributes
// (1), and then as uvarints the outline's Bytes, the number of actors, and each actor as in an outline. After that come
// the index with its length, the ends and the data.
func (p *page) append(b []byte, context causal.Context) []byte {
	start, count := len(b), &p.outline.Counts[0]
	b = append(b, 0, 0, byte(count.Kind), byte(p.len()), byte(count.Attributes))
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(p.outline.Bytes)), uint64(len(p.actors)))
	for _, a := range p.actors {
		b = binary.AppendUvarint(b, uint64(numberOf(context, a)))
	}
	b = append(append(wire.AppendBytes(b, p.index), p.ends...), p.data...)
	binary.BigEndian.PutUint16(b[start:], uint16(len(b)-start-2))
	return b
}

// decode is the inverse of append, without the length. Like a tree's entries, the cells are not checked.
func (p *page) decode(b []byte, context causal.Context) bool {
	r := wire.NewReader(b)
	p.outline.Counts = p.countBuf[:]
	count := &p.countBuf[0]
	count.Kind = object.Kind(r.Byte())
	n, attributes := int64(r.Byte()), int64(r.Byte())
	count.Elements, count.Attributes = n-attributes, attributes
	p.outline.Bytes = int64(r.Uvarint())
	for range r.Count(1) {
		var a causal.Actor
		if number := r.UvarintMax(uint64(len(context))); number > 0 {
			a = context[number-1].Actor
		}
		p.actors = append(p.actors, a)
	}
	p.index, p.ends = r.Bytes(), r.Take(2*uint64(n))
	p.data = r.Rest()
	return !r.Failed() && n > 0 && n <= maxPageCells && attributes <= n && p.start(p.len()) == len(p.data)
}
