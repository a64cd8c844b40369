// Package defrag closes the gaps between long-lived buffers on Go's heap, like Redis's active defragmentation.
//
// The allocator cuts a span of memory into objects of one size, and frees it only when all are garbage. It never moves
// an object, so scattered survivors hold many times their size. A Pass has their owner visit all buffers twice: first
// to count those of each span, and then to replace those of the emptiest spans with copies.
//
// Spans are inferred from addresses. A wrong guess costs a needless copy, and affects no content.
package defrag

import (
	"cmp"
	"slices"
	"unsafe"
)

const (
	// spanAlignment divides the address of a span's first object, and of no other in it.
	spanAlignment = 8 << 10
	// maxShared is the size above which an object has a span of its own.
	maxShared = 32 << 10
	// maxSpan is the length of the longest span that is shared.
	maxSpan = 80 << 10
)

// span identifies a span by its address and the size of its objects.
type span struct{ start, size uintptr }

// spanOf returns the span of a buffer, and its index there. It reports false unless the buffer looks like a whole
// object of a shared span.
func spanOf[T any](b []T) (s span, index int, ok bool) {
	first := unsafe.SliceData(b)
	s = span{uintptr(unsafe.Pointer(first)), uintptr(cap(b)) * unsafe.Sizeof(*first)}
	if s.size == 0 || s.size > maxShared || s.size%16 != 0 {
		return s, 0, false
	}
	for ; s.start%spanAlignment != 0 && index*int(s.size) < maxSpan; index++ {
		s.start -= s.size
	}
	return s, index, s.start%spanAlignment == 0
}

// Pass is one round of defragmentation. It is not safe for concurrent use.
type Pass struct {
	census
	victims map[span]bool // the spans to empty; nil while buffers are counted
	left    int64         // the bytes that may still be allocated
	moved   int
}

// Run empties spans of up to budget bytes, which the next garbage collection frees. walk must call Visit for every
// buffer. Run returns how many were moved.
func Run(budget int64, walk func(*Pass)) (moved int) {
	p := &Pass{census: census{map[span]int{}, map[uintptr]int{}}, left: 2 * budget}
	walk(p)
	if p.victims = p.emptiest(budget); len(p.victims) > 0 {
		p.census = census{}
		walk(p)
	}
	return p.moved
}

// Visit returns a buffer, or a copy that must replace it. The original stays valid for those who still read it.
func Visit[T ~byte | ~uint32](p *Pass, b []T) (_ []T, moved bool) {
	from, index, ok := spanOf(b)
	if ok && p.victims == nil {
		p.add(from, index)
	}
	for ok && p.victims[from] && p.left > 0 { // a rejected copy fills a gap of a victim until the next collection
		p.left -= int64(from.size)
		out := make([]T, len(b), cap(b))
		if to, _, _ := spanOf(out); !p.victims[to] {
			copy(out, b)
			p.moved++
			return out, true
		}
	}
	return b, false
}

// census counts buffers.
type census struct {
	buffers  map[span]int
	capacity map[uintptr]int // by size, how many objects a span is known to hold
}

func (c census) add(s span, index int) {
	c.buffers[s]++
	c.capacity[s.size] = max(c.capacity[s.size], index+1)
}

// emptiest returns the least used spans whose buffers fit into the gaps of the others, up to budget bytes.
func (c census) emptiest(budget int64) map[span]bool {
	type candidate struct {
		span
		used float64
	}
	var candidates []candidate
	gaps := map[uintptr]int{}
	for s, n := range c.buffers {
		if capacity := c.capacity[s.size]; n < capacity {
			gaps[s.size] += capacity - n
			candidates = append(candidates, candidate{s, float64(n) / float64(capacity)})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.used, b.used) })

	victims := map[span]bool{}
	for _, s := range candidates {
		if capacity := c.capacity[s.size]; budget > 0 && gaps[s.size] >= capacity {
			victims[s.span] = true
			gaps[s.size] -= capacity
			budget -= int64(capacity) * int64(s.size)
		}
	}
	return victims
}
