// Package mem has memory helpers for low latency. Arena (arena.go) reuses memory from batch to batch, and Strings
// (strings.go) allocates many short strings at once. Copy and Append (bulk.go) copy large buffers without stalling
// other goroutines; string.go has their counterparts for strings, and a conversion without a copy. Prefetch
// (prefetch.go) loads memory into the CPU cache ahead of use on amd64 and arm64, and does nothing elsewhere. Text
// (text.go) holds a long string as blocks, so that a change copies only those that it touches. GrowStack
// (stack.go) saves a short-lived goroutine the repeated copying of its stack. SortByPrefix (sort.go) sorts with few
// cache misses.
package mem

import "unsafe"

// Arena allocates values of one type that are freed together, like those of a batch. The zero value is ready to use. It
// is not safe for concurrent use.
//
// Next to a large dataset, the heap returns memory last used seconds ago, so each allocation is a CPU cache miss. Each
// also hastens the next garbage collection. An arena returns the same memory for every batch.
type Arena[T any] struct {
	chunk []T
	used  int
}

const (
	minBytes = 256
	// maxBytes limits the memory that an arena keeps. Further allocations come from the heap.
	maxBytes = 1 << 20
	// largeBytes is the size from which a slice always comes from the heap.
	largeBytes = 32 << 10
)

// Take returns n zero values that are valid until Clear. The slice has no spare capacity.
func (a *Arena[T]) Take(n int) []T {
	size := int(unsafe.Sizeof(*new(T)))
	if n*size >= largeBytes {
		return make([]T, n)
	}
	if n > len(a.chunk)-a.used {
		if grown := a.grow(n, size); !grown {
			return make([]T, n)
		}
	}
	a.used += n
	return a.chunk[a.used-n : a.used : a.used]
}

// grow starts a larger chunk, unless the current one has the maximum size. The old chunk stays in use until Clear, and
// is then garbage.
func (a *Arena[T]) grow(n, size int) bool {
	length := min(max(minBytes/size, 2*len(a.chunk), n), maxBytes/size)
	if length == len(a.chunk) {
		return false
	}
	a.chunk, a.used = make([]T, length), 0
	return true
}

// New returns one zero value that is valid until Clear.
func (a *Arena[T]) New() *T {
	if a.used == len(a.chunk) {
		return &a.Take(1)[0]
	}
	a.used++
	return &a.chunk[a.used-1]
}

// Clear frees all values.
func (a *Arena[T]) Clear() {
	if a.used > 0 {
		clear(a.chunk[:a.used])
		a.used = 0
	}
}
