// Package mem copies bytes that may be very many without holding others up.
//
// Nothing in a Go process can be stopped in the midst of a copy. While the garbage collector waits for one to end nobody runs, and a
// signal that comes in the midst is without effect: what copies 100 MB in a loop of pieces is rarely met between two of them. So
// there are calls between the pieces, where the runtime can take over, and the processor is offered to others from time to time: where
// all are at work, a small command that waits would else run only when the time slice ends, after 10 ms.
package mem

import (
	"runtime"
	"strings"
	"unsafe"
)

// piece is how much is copied at a time: some microseconds, a millisecond where the memory is new to the process and the machine slow to
// give it.
const piece = 64 << 10

// tail is the room that Append leaves for what little may follow.
const tail = 64

// Copy is copy for a destination that is at least as long as p.
func Copy(to, p []byte) {
	if len(p) <= piece {
		copy(to, p)
		return
	}
	var turn Turn
	for len(p) > piece {
		copyPiece(to, p[:piece])
		to, p = to[piece:], p[piece:]
		turn.Pass(piece)
	}
	copy(to, p)
}

// copyPiece is a call, at which the runtime can stop the goroutine.
//
//go:noinline
func copyPiece(to, p []byte) { copy(to, p) }

// Append is append.
func Append(b, p []byte) []byte {
	if len(p) <= piece {
		return append(b, p...)
	}
	n := len(b) + len(p)
	if n > cap(b) {
		grown := Room(max(n+tail, len(b)+len(b)/4))[:len(b)]
		Copy(grown, b)
		b = grown
	}
	Copy(b[:n][n-len(p):], p)
	return b[:n]
}

// Room returns an empty slice with room for n bytes or a little more. What is in the room is not cleared, which for many megabytes takes as
// long as to fill them: nobody may see a byte of it that was not written before.
func Room(n int) []byte {
	var b strings.Builder // the only memory of the standard library that is not cleared
	b.Grow(max(n, 1))
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), b.Cap())[:0]
}

// Turn is for work in many small steps: it lets others have the processor from time to time. The zero Turn has just begun.
type Turn struct{ bytes int }

// turnBytes is how many bytes are a turn. More often would be slow where others are always at work, for each end of a turn may cost their time slice.
const turnBytes = 1 << 20

// Pass is called between the steps, with the bytes that were handled in the last.
func (t *Turn) Pass(bytes int) {
	if t.bytes += bytes; t.bytes >= turnBytes {
		t.bytes = 0
		runtime.Gosched()
	}
}
