package frontend

import (
	"math/bits"
	"slices"
	"sync"
	"unsafe"
)

// Replies of more than a few kilobytes are made in memory that is used again: allocated anew for each, the garbage collector would go
// through the whole heap every few thousand replies. It comes in sizes of its own, by which it is known when it comes back. What the store
// sends from where it is, is larger than all of them.

const (
	// smallestRoom is the size of the first kind of memory; each of the others is twice the one before. The eighth above a power of
	// two is for the element that goes beyond a page.
	smallestRoom = 9 << 10
	roomKinds    = 7
)

var rooms [roomKinds]sync.Pool // of *byte, the first of the room

// roomKind is the smallest kind of memory that has so many bytes; roomKinds or more when none has.
func roomKind(size int) int { return bits.Len(uint(max(0, size-1) / smallestRoom)) }

// Grow is slices.Grow for replies. It takes b over.
func Grow(b []byte, n int) []byte {
	kind := roomKind(len(b) + n)
	if n <= cap(b)-len(b) || len(b)+n < smallestRoom/2 || kind >= roomKinds {
		return slices.Grow(b, n)
	}
	size := smallestRoom << kind
	var room []byte
	if p, ok := rooms[kind].Get().(*byte); ok {
		room = unsafe.Slice(p, size)[:0]
	} else {
		room = make([]byte, 0, size)
	}
	room = append(room, b...)
	Free(b)
	return room
}

// Free gives memory back that Grow may have returned. Nobody may use it any more. Other memory is left alone.
func Free(b []byte) {
	if kind := roomKind(cap(b)); kind < roomKinds && cap(b) == smallestRoom<<kind {
		rooms[kind].Put(unsafe.SliceData(b))
	}
}
