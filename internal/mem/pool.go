package mem

import (
	"math/bits"
	"slices"
	"sync"
	"unsafe"
)

// Commands, messages and replies of more than a few kilobytes are built in pooled buffers. Allocating each would
// trigger a garbage collection every few hundred commands. Free recognizes a pooled buffer by its capacity. Values that
// are shared instead of copied have a megabyte or more, and so are larger than every class.

const (
	// minSizeClass is the smallest class; each further class doubles it. The eighth above a power of two leaves space
	// for the element that overflows a page of a reply.
	minSizeClass   = 9 << 10
	numSizeClasses = 7
)

var bufferPools [numSizeClasses]sync.Pool // of *byte, pointing to the start of a buffer

// sizeClass returns the smallest class that holds size bytes, or at least numSizeClasses if none does.
func sizeClass(size int) int { return bits.Len(uint(max(0, size-1) / minSizeClass)) }

// Pooled reports whether Grow takes a buffer of a size from the pool.
func Pooled(size int) bool { return size >= minSizeClass/2 && size <= minSizeClass<<(numSizeClasses-1) }

// Grow is like slices.Grow, but uses pooled buffers. It takes ownership of b.
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	defer Free(b)
	return GrowShared(b, n)
}

// GrowShared is Grow for a buffer that others may still refer to.
func GrowShared(b []byte, n int) []byte {
	if n <= cap(b)-len(b) || len(b)+n < minSizeClass/2 {
		return slices.Grow(b, n)
	}
	if !Pooled(len(b) + n) {
		return Append(Uninitialized(max(len(b)+n+tail, len(b)+len(b)/4)), b)
	}
	class := sizeClass(len(b) + n)
	size := minSizeClass << class
	p, ok := bufferPools[class].Get().(*byte)
	if !ok {
		p = unsafe.SliceData(Uninitialized(size))
	}
	return append(unsafe.Slice(p, size)[:0], b...)
}

// Free returns b to the pool if it has the capacity of a pooled buffer, and ignores it otherwise. b must not be used
// afterwards.
func Free(b []byte) {
	if kind := sizeClass(cap(b)); kind < numSizeClasses && cap(b) == minSizeClass<<kind {
		bufferPools[kind].Put(unsafe.SliceData(b))
	}
}
