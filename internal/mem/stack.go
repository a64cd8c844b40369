package mem

import "runtime"

// GrowStack gives a new goroutine a stack of 16 KiB at once. The runtime would double it several times on the way down
// a deep call chain, and adjust every frame each time.
//
//go:noinline
func GrowStack() {
	var frame [12 << 10]byte
	runtime.KeepAlive(&frame)
}
