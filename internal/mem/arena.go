// Package mem has memory for values whose lives end together, as those of a batch do.
//
// Beside a large cache the heap hands out memory that was last used seconds ago, so the processor waits for each allocation. And each brings the next
// collection nearer, which walks over the whole cache. An arena hands out the same memory batch after batch.
package mem

import "unsafe"

// Arena is an arena of values of one type, for one goroutine at a time. The zero value is ready.
type Arena[T any] struct {
	chunk []T
	used  int
}

const (
	leastBytes = 256
	// mostBytes bounds what an arena keeps. What is taken beyond it comes from the heap.
	mostBytes = 1 << 20
	// largeBytes is from how many bytes on a slice comes from the heap in any case.
	largeBytes = 32 << 10
)

// Take returns n zero values, which are the caller's until Clear. The slice has no capacity beyond them.
func (a *Arena[T]) Take(n int) []T {
	size := int(unsafe.Sizeof(*new(T)))
	if n*size >= largeBytes || n > len(a.chunk)-a.used && !a.grow(n, size) {
		return make([]T, n)
	}
	a.used += n
	return a.chunk[a.used-n : a.used : a.used]
}

// grow begins a larger chunk, unless there is the largest. The full one is in use until the end, and is left to the collector.
func (a *Arena[T]) grow(n, size int) bool {
	length := min(max(leastBytes/size, 2*len(a.chunk), n), mostBytes/size)
	if length == len(a.chunk) {
		return false
	}
	a.chunk, a.used = make([]T, length), 0
	return true
}

// New returns one zero value, which is the caller's until Clear.
func (a *Arena[T]) New() *T { return &a.Take(1)[0] }

// Clear ends the lives of all values.
func (a *Arena[T]) Clear() {
	clear(a.chunk[:a.used])
	a.used = 0
}
