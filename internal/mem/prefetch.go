package mem

import "unsafe"

// Prefetch starts loading a value into the CPU cache, and does not wait for it. p may be nil.
func Prefetch[T any](p *T) { prefetch(unsafe.Pointer(p), unsafe.Sizeof(*p)) }

// PrefetchSlice is Prefetch for the elements of a slice.
func PrefetchSlice[T any](s []T) {
	p := unsafe.SliceData(s)
	prefetch(unsafe.Pointer(p), uintptr(len(s))*unsafe.Sizeof(*p))
}
