package mem

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"
)

func TestCopyAndAppend(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, piece - 1, piece, piece + 1, 3*piece + 7} {
		from := make([]byte, n)
		for i := range from {
			from[i] = byte(random.Uint32())
		}
		to := make([]byte, n+3)
		Copy(to, from)
		if !bytes.Equal(to[:n], from) || !bytes.Equal(to[n:], []byte{0, 0, 0}) {
			t.Errorf("a copy of %d bytes is another", n)
		}
		if got := Append([]byte("head"), from); !bytes.Equal(got, append([]byte("head"), from...)) {
			t.Errorf("%d appended bytes are others", n)
		}
		room := Uninitialized(n)
		if len(room) != 0 || cap(room) < n {
			t.Errorf("room for %d bytes has length %d and capacity %d", n, len(room), cap(room))
		}
		if got := Append(append(room, "head"...), from); !bytes.Equal(got, append([]byte("head"), from...)) {
			t.Errorf("%d bytes appended in a room are others", n)
		}
	}
}

// Appending a little to a long slice that is full copies all of it.
func TestAppendYieldsWhileItGrows(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would yield too
	long := bytes.Repeat([]byte("x"), 4*yieldBytes)
	var yielded atomic.Bool
	runtime.Gosched() // begins a time slice
	go yielded.Store(true)
	got := Append(long[:len(long):len(long)], []byte("end"))
	if !yielded.Load() {
		t.Error("no other goroutine has run")
	}
	if !bytes.Equal(got, append(long, "end"...)) {
		t.Error("the bytes are others")
	}
}

func TestPush(t *testing.T) {
	var s []int
	for i := range piece {
		s = Push(s, i)
	}
	for i := range piece {
		if s[i] != i {
			t.Fatalf("element %d is %d", i, s[i])
		}
	}
}
