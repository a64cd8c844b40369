package mem

import (
	"math/bits"
	"slices"
	"sync"
	"unsafe"
)

// Replies larger than a few kilobytes are built in pooled buffers. Allocating each would trigger a garbage collection
// every few thousand replies. The size classes are deliberately unusual, so that Free can recognize a pooled buffer by
// its capacity. Values that the store sends without copying are larger than every class.

const (
	// minSizeClass is the smallest class; each further class doubles it. The eighth above a power of two leaves space
	// for the element that overflows a page of a reply.
	minSizeClass   = 9 << 10
	numSizeClasses = 7
)

var bufferPools [numSizeClasses]sync.Pool // of *byte, pointing to the start of a buffer

// sizeClass returns the smallest class that holds size bytes, or at least numSizeClasses if none does.
func sizeClass(size int) int { return bits.Len(uint(max(0, size-1) / minSizeClass)) }

// Grow is like slices.Grow but uses pooled buffers. It takes ownership of b.
func Grow(b []byte, n int) []byte {
	kind := sizeClass(len(b) + n)
	if n <= cap(b)-len(b) || len(b)+n < minSizeClass/2 || kind >= numSizeClasses {
		return slices.Grow(b, n)
	}
	size := minSizeClass << kind
	var space []byte
	if p, ok := bufferPools[kind].Get().(*byte); ok {
		space = unsafe.Slice(p, size)[:0]
	} else {
		space = make([]byte, 0, size)
	}
	space = append(space, b...)
	Free(b)
	return space
}

// Free returns b to the pool if it has the capacity of a pooled buffer, and ignores it otherwise. b must not be used
// afterwards.
func Free(b []byte) {
	if kind := sizeClass(cap(b)); kind < numSizeClasses && cap(b) == minSizeClass<<kind {
		bufferPools[kind].Put(unsafe.SliceData(b))
	}
}
