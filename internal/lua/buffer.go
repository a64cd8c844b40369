package lua

import (
	"unsafe"

	"github.com/kindredkv/kindred/internal/mem"
)

// A native function builds a string of unknown length in a buffer that it extends with Grow or Append and completes
// with Finish, so the string counts against the limit before its memory is allocated. Long strings are copied by
// package mem: the runtime cannot preempt a plain copy, and all goroutines are paused while the garbage collector waits
// for one.

// maxString bounds the length of a string.
const maxString = 512 << 20

// CheckLength must be called before allocating a string of n bytes.
func (t *Thread) CheckLength(n int) {
	if n > maxString || n < 0 {
		t.runtimeError("string length overflow")
	}
	t.State.Reserve(n)
}

// Grow returns the native function's buffer with capacity for n more bytes.
func (t *Thread) Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	t.Tick()
	size := 2 * cap(b)
	if last := t.State.limit / 8 * 7; cap(b) < last { // the last size that may fit
		size = min(size, last)
	}
	size = max(size, len(b)+n, 32)
	t.frame.buffer = 0
	t.State.Reserve(size)
	if size > maxString {
		t.runtimeError("string length overflow")
	}
	t.frame.buffer = size
	return mem.Resize(b, size)
}

// Append appends to the native function's buffer.
func (t *Thread) Append(b []byte, s string) []byte { return mem.AppendString(t.Grow(b, len(s)), s) }

// Finish makes a string of the buffer, which must not be used afterwards.
func (t *Thread) Finish(b []byte) Value {
	t.frame.buffer = 0
	if len(b) < cap(b)/2 || len(b) == 0 {
		return String(mem.String(b))
	}
	return stringOf(b)
}

// stringOf wraps b as a string without copying. b must not be modified afterwards.
func stringOf(b []byte) Value { return String(unsafe.String(unsafe.SliceData(b), len(b))) }

// Build counts everything allocated until the native function returns as live. It is for functions that build tables
// which are not yet reachable from the script.
func (t *Thread) Build() { t.frame.builtFrom = t.State.total }

// NewString accounts for a string that was just allocated. It must not be much longer than one the script already
// holds.
func (t *Thread) NewString(s string) Value {
	t.State.Reserve(len(s))
	return String(s)
}

// Substring returns s[start:end]. A substring of a long string is copied so that it does not keep the whole string
// alive.
func (t *Thread) Substring(s string, start, end int) Value {
	if len(s) < longString || end-start == len(s) {
		return String(s[start:end])
	}
	t.State.Reserve(end - start)
	return String(mem.Clone(s[start:end]))
}

// StringBytes returns the length of a string, or 0 for any other value.
func (v Value) StringBytes() int {
	if !v.isString() {
		return 0
	}
	return len(v.str())
}
