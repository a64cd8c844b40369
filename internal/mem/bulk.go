package mem

import (
	"runtime"
	"strings"
	"unsafe"
)

// piece is how many bytes are copied at a time. That takes microseconds, or a millisecond if the pages are new and the
// machine is slow to map them.
const piece = 64 << 10

// tail is the spare capacity that Append leaves for a short suffix.
const tail = 64

// Copy is like the built-in copy, but preemptible. to must be at least as long as p.
//
// Go cannot preempt a copy. While the garbage collector waits for one to end, no goroutine runs, and a preemption
// signal during the copy is lost; even a loop of small copies is rarely caught between two of them. Copy therefore
// makes a function call per piece, where the runtime can preempt it. It also yields periodically, because with all CPUs
// busy a small command would otherwise wait for the end of the 10 ms time slice.
func Copy(to, p []byte) {
	if len(p) <= piece {
		copy(to, p)
		return
	}
	var yielder Yielder
	for len(p) > piece {
		copyPiece(to, p[:piece])
		to, p = to[piece:], p[piece:]
		yielder.Add(piece)
	}
	copy(to, p)
}

// copyPiece is a separate function so that the runtime can preempt the goroutine at the call.
//
//go:noinline
func copyPiece(to, p []byte) { copy(to, p) }

// Append is like the built-in append, but preemptible: see Copy.
func Append(b, p []byte) []byte {
	if len(b)+len(p) <= piece {
		return append(b, p...)
	}
	return appendPieces(b, p)
}

func appendPieces(b, p []byte) []byte {
	n := len(b) + len(p)
	if n > cap(b) {
		grown := Uninitialized(max(n+tail, len(b)+len(b)/4))[:len(b)]
		Copy(grown, b)
		b = grown
	}
	Copy(b[:n][n-len(p):], p)
	return b[:n]
}

// CopyValues is Copy for any type of element.
func CopyValues[T any](to, from []T) {
	for n := max(1, piece/int(unsafe.Sizeof(from[0]))); len(from) > n; to, from = to[n:], from[n:] {
		copy(to, from[:n])
		runtime.Gosched()
	}
	copy(to, from)
}

// Push appends one value to a slice that may become too long for the built-in append: see Copy.
func Push[T any](s []T, v T) []T {
	if len(s) == cap(s) {
		s = grow(s)
	}
	return append(s, v)
}

func grow[T any](s []T) []T {
	if len(s)*int(unsafe.Sizeof(s[0])) <= piece {
		return s
	}
	grown := make([]T, len(s), len(s)+len(s)/2+1)
	CopyValues(grown, s)
	return grown
}

// Uninitialized returns an empty slice with a capacity of at least n. Its memory is not zeroed, which for many
// megabytes would take as long as filling it, so no byte may be exposed before it is written.
func Uninitialized(n int) []byte {
	var b strings.Builder // the standard library's only source of memory that is not zeroed
	b.Grow(max(n, 1))
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), b.Cap())[:0]
}

// Yielder yields the CPU periodically during long work in small pieces. The zero value is ready to use.
type Yielder struct{ bytes int }

// yieldBytes is the number of bytes between yields. Yielding more often would be slow on busy CPUs, where each yield
// may cost a time slice.
const yieldBytes = 1 << 20

// Add records the bytes just processed, and yields after every yieldBytes.
func (t *Yielder) Add(bytes int) {
	t.bytes += bytes
	if t.bytes >= yieldBytes {
		t.bytes = 0
		runtime.Gosched()
	}
}
