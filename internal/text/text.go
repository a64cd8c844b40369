// Package text is long strings in blocks, for a change to cost what it touches: the store writes the blocks that are
// different, and no others.
//
// Blocks that are not there are zeros, and so is what a block lacks at its end. A bitmap that is mostly empty takes
// little, however long it is.
package text

import (
	"bytes"
	"iter"

	"github.com/tidwall/btree"

	"github.com/kindredkv/kindred/internal/mem"
)

// BlockBytes is how long a block is. What a store has written depends on it.
const BlockBytes = 2 << 10

// Source has the blocks of a text as somebody has written them.
type Source interface {
	// Blocks visits the blocks from one on that are below another, in order. A block is good for its visit.
	Blocks(from, to int, visit func(number int, block []byte))
}

// Text is a string in blocks. It never changes: With returns another, which shares all blocks that are the same.
type Text struct {
	generation uint64
	size       int
	source     Source
	changed    btree.Map[int, []byte] // blocks that are different from those of the source
	may        func(bytes int) bool   // see Guard; nil: always
}

// Of is the text of a value in memory, which must stay as it is. No store has its blocks.
func Of(value []byte) *Text { return New(0, len(value), Bytes(value)) }

// New is a text of so many bytes. generation is by what name the store has the blocks; 0 says that it has none of them.
func New(generation uint64, size int, source Source) *Text {
	return &Text{generation: generation, size: size, source: source}
}

// Guard has Part ask whether so many bytes may be read here. It gives none when they may not.
func (t *Text) Guard(may func(bytes int) bool) *Text {
	t.may = may
	return t
}

// Generation is the name by which a store has the blocks, those aside that have changed. 0 says that it has none.
func (t *Text) Generation() uint64 { return t.generation }

// Len is the length in bytes.
func (t *Text) Len() int { return t.size }

// blocks is the number of blocks of so many bytes.
func blocks(bytes int) int { return (bytes + BlockBytes - 1) / BlockBytes }

// With is the text with part at a place. Between its end and the place there are zeros.
func (t *Text) With(at int, part []byte) *Text {
	out := &Text{
		generation: t.generation, size: max(t.size, at+len(part)), source: t.source,
		changed: *t.changed.Copy(), may: t.may,
	}
	for len(part) > 0 {
		number, from := at/BlockBytes, at%BlockBytes
		n := min(len(part), BlockBytes-from)
		out.changed.Set(number, t.blockWith(number, from, part[:n]))
		at, part = at+n, part[n:]
	}
	return out
}

// blockWith is a copy of a block with part in it.
func (t *Text) blockWith(number, from int, part []byte) []byte {
	to := from + len(part)
	if from == 0 && number*BlockBytes+to >= t.size || len(part) == BlockBytes {
		return bytes.Clone(part)
	}
	var out []byte
	t.each(number, number+1, func(_ int, block []byte) {
		out = make([]byte, max(to, len(block)))
		copy(out, block)
	})
	if out == nil {
		out = make([]byte, to)
	}
	copy(out[from:], part)
	return out
}

// each visits the blocks from one on that are below another, as they are.
func (t *Text) each(from, to int, visit func(number int, block []byte)) {
	if to-from == 1 {
		if block, ok := t.changed.Get(from); ok {
			visit(from, block)
			return
		}
	}
	changed := t.changed.Iter()
	more := changed.Seek(from)
	changedBelow := func(number int) {
		for more && changed.Key() < number {
			visit(changed.Key(), changed.Value())
			more = changed.Next()
		}
	}
	t.source.Blocks(from, to, func(number int, block []byte) {
		if changedBelow(number); !more || changed.Key() != number {
			visit(number, block)
		}
	})
	changedBelow(to)
}

// Blocks are the blocks that the store of the text does not have. With all they are all that are not zeros.
func (t *Text) Blocks(all bool) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		more := true
		if !all && t.generation != 0 {
			t.changed.Scan(yield)
			return
		}
		t.each(0, blocks(t.size), func(number int, block []byte) {
			more = more && (isZero(block) || yield(number, block))
		})
	}
}

// ToWrite is about how many bytes a store has to write for the text.
func (t *Text) ToWrite() int {
	size := t.changed.Len() * BlockBytes
	if whole, ok := t.source.(Bytes); ok && t.generation == 0 {
		size += len(whole)
	}
	return size
}

var zeros [BlockBytes]byte

func isZero(block []byte) bool { return bytes.Equal(block, zeros[:len(block)]) }

// Part is the bytes from one on that are below another, both within the text. They must not be changed.
func (t *Text) Part(from, to int) []byte {
	if t.may != nil && !t.may(to-from) {
		return nil
	}
	if whole, ok := t.source.(Bytes); ok && t.changed.Len() == 0 {
		return whole[from:to:to]
	}
	return t.appendPart(mem.Uninitialized(to-from), from, to)
}

// Append appends the whole text.
func (t *Text) Append(b []byte) []byte { return t.appendPart(b, 0, t.size) }

func (t *Text) appendPart(b []byte, from, to int) []byte {
	if from >= to {
		return b
	}
	var turn mem.Yielder
	at := from // what b has been given up to
	t.each(from/BlockBytes, blocks(to), func(number int, block []byte) {
		start := number * BlockBytes
		b = appendZeros(b, start-at)
		at = max(at, start)
		if end := min(to, start+len(block)); at < end {
			b = append(b, block[at-start:end-start]...)
			at = end
		}
		turn.Add(BlockBytes)
	})
	return appendZeros(b, to-at)
}

func appendZeros(b []byte, n int) []byte {
	var turn mem.Yielder
	for ; n > 0; n -= BlockBytes {
		b = append(b, zeros[:min(n, BlockBytes)]...)
		turn.Add(BlockBytes)
	}
	return b
}

// Same reports whether two texts are equal, without a look at the blocks that they share.
func (t *Text) Same(other *Text) bool {
	if t.size != other.size {
		return false
	}
	if t.generation == 0 || t.generation != other.generation {
		return bytes.Equal(t.Part(0, t.size), other.Part(0, t.size))
	}
	same := true
	for _, changed := range []*btree.Map[int, []byte]{&t.changed, &other.changed} {
		changed.Scan(func(number int, _ []byte) bool {
			from, to := number*BlockBytes, min((number+1)*BlockBytes, t.size)
			same = same && bytes.Equal(t.Part(from, to), other.Part(from, to))
			return same
		})
	}
	return same
}

// Bytes are the blocks of a value in memory.
type Bytes []byte

// Blocks is described with Source.
func (s Bytes) Blocks(from, to int, visit func(number int, block []byte)) {
	for number := from; number < min(to, blocks(len(s))); number++ {
		visit(number, s[number*BlockBytes:min((number+1)*BlockBytes, len(s))])
	}
}
