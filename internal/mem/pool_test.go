package mem

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// Grow preserves the contents, provides the requested capacity, and never returns a buffer that is still in use.
func TestGrownMemoryIsNobodyElses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type held struct {
			b    []byte
			fill byte
		}
		var all []held
		size := rapid.OneOf(rapid.IntRange(0, 40<<10), rapid.IntRange(0, 2<<20))
		for i := range rapid.IntRange(1, 30).Draw(t, "steps") {
			if len(all) > 0 && rapid.Bool().Draw(t, "free") {
				at := rapid.IntRange(0, len(all)-1).Draw(t, "which")
				Free(all[at].b)
				all[at] = all[len(all)-1]
				all = all[:len(all)-1]
				continue
			}
			fill := byte(i + 1)
			b := append(Grow(nil, size.Draw(t, "first")), fill)
			more := size.Draw(t, "more")
			b = Grow(b, more)
			if cap(b)-len(b) < more {
				t.Fatalf("room for %d, not %d", cap(b)-len(b), more)
			}
			all = append(all, held{append(b, bytes.Repeat([]byte{fill}, more)...), fill})
		}
		for _, h := range all {
			if bytes.Count(h.b, []byte{h.fill}) != len(h.b) {
				t.Fatal("somebody else wrote into memory that was not given back")
			}
		}
	})
}

// Free may be given foreign buffers: a value that the store sends must never be reused for a reply.
func TestMemoryOfOthersIsLeftAlone(t *testing.T) {
	for _, size := range []int{0, 1, minSizeClass - 1, minSizeClass + 1, minSizeClass << numSizeClasses, 1 << 20} {
		foreign := make([]byte, size)
		Free(foreign)
		for range 3 {
			b := append(Grow(nil, max(size, 1)), 1)
			if size > 0 && &b[0] == &foreign[0] {
				t.Errorf("memory of %d bytes is used again", size)
			}
		}
	}
}
