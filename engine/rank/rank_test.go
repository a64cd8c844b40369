package rank

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// sequence is what the counts must tell of.
type sequence []string

func (s sequence) walk(from string, visit func(string) bool) {
	at, _ := slices.BinarySearch(s, from)
	for _, e := range s[at:] {
		if !visit(e) {
			return
		}
	}
}

func (s sequence) check(t *rapid.T, w *Widths, element string, rank int64) {
	landmark, _, below := w.below(element)
	at, there := slices.BinarySearch(s, landmark)
	if landmark > element || landmark != "" && !there || int64(at) != below {
		t.Fatalf("%d elements are below %q, the landmark below %q; want %d", below, landmark, element, at)
	}
	near, _ := slices.BinarySearch(s, element)
	for i := max(0, near-3); i < min(len(s), near+3); i++ { // what was known of its neighbours may have changed
		if n, ok := w.Known(s[i]); ok && n != int64(i) {
			t.Fatalf("the rank of %q is known as %d, want %d", s[i], n, i)
		}
	}
	s.checkRank(t, w, element)
	if rank < int64(len(s)) {
		s.checkRank(t, w, s[rank])
		if n, ok := w.Known(s[rank]); !ok || n != rank {
			t.Fatalf("the rank of %q is known as %d, %v after it was asked for; want %d", s[rank], n, ok, rank)
		}
	}
	landmark, below = w.Before(rank)
	at, there = slices.BinarySearch(s, landmark)
	if below > rank || landmark != "" && !there || int64(at) != below {
		t.Fatalf("%q is before rank %d with %d elements below; want %d", landmark, rank, below, at)
	}
	total := int64(0)
	w.widths[levels-1].Scan(func(_ string, wide width) bool {
		total += wide.n
		return true
	})
	if total != int64(len(s)) {
		t.Fatalf("%d elements in all, want %d", total, len(s))
	}
}

// checkRank compares what a walk finds.
func (s sequence) checkRank(t *rapid.T, w *Widths, element string) {
	at, _ := slices.BinarySearch(s, element)
	if n := w.Rank(element, s.walk); n != int64(at) {
		t.Fatalf("the rank of %q is %d, want %d", element, n, at)
	}
}

// TestWidths inserts and removes elements and compares every count with the sequence, and with counts made anew.
func TestWidths(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s sequence
		for i := range rapid.SampledFrom([]int{0, 10, 3000, 10_000}).Draw(t, "begin with") {
			s = append(s, fmt.Sprintf("%07d", i*10))
		}
		w := New(s.walk)
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			element := fmt.Sprintf("%07d", rapid.IntRange(0, 10*len(s)+10).Draw(t, "element"))
			if rapid.IntRange(0, 3).Draw(t, "a landmark") == 0 {
				for !isLandmark(0, element) {
					element += "x"
				}
			}
			at, there := slices.BinarySearch(s, element)
			if n := len(s) - at; n > 0 && rapid.IntRange(0, 7).Draw(t, "a cut") == 0 {
				n = rapid.IntRange(1, n).Draw(t, "cut")
				w.Cut(s[at], s[at+n-1], int64(n))
				s = slices.Delete(s, at, at+n)
			} else if there {
				w.Remove(element)
				s = slices.Delete(s, at, at+1)
			} else {
				w.Insert(element, s.walk)
				s = slices.Insert(s, at, element)
			}
			s.check(t, w, element, int64(rapid.IntRange(0, len(s)).Draw(t, "rank")))
		}
		again := New(s.walk)
		for level := range levels {
			again.widths[level].Scan(func(landmark string, wide width) bool {
				if got, ok := w.widths[level].Get(landmark); !ok || got.n != wide.n {
					t.Fatalf("level %d has %d from %q, want %d", level, got.n, landmark, wide.n)
				}
				return true
			})
		}
	})
}

// TestCopies change independently.
func TestCopies(t *testing.T) {
	var s sequence
	for i := range 1000 {
		s = append(s, fmt.Sprintf("%04d", i))
	}
	w := New(s.walk)
	c, other := w.Copy(), w.Copy()
	c.Remove("0003")
	other.Remove("0007")
	c.Rank("0008", append(s[:3:3], s[4:]...).walk)
	if n, ok := other.Known("0005"); ok && n != 5 {
		t.Errorf("a copy takes the rank of 0005 for %d, as another has it", n)
	}
	for _, e := range append(s[:3:3], s[4:500]...) {
		c.Remove(e)
	}
	if _, _, n := w.below("9999"); n < 900 {
		t.Errorf("%d are below the last landmark of the original", n)
	}
	if _, _, n := c.below("9999"); n >= 500 {
		t.Errorf("%d are below the last landmark of the copy", n)
	}
}

// TestKnownFromTheStart: no rank of a new count takes a walk, and a change makes only its neighbours unknown.
func TestKnownFromTheStart(t *testing.T) {
	var s sequence
	for i := range 5000 {
		s = append(s, fmt.Sprintf("%04d", i))
	}
	w := NewKnown(s.walk)
	for i, e := range s {
		if n, ok := w.Known(e); !ok || n != int64(i) {
			t.Fatalf("the rank of %q is known as %d, %v; want %d", e, n, ok, i)
		}
	}
	w.Remove(s[100])
	for i, e := range s[101:] {
		if n, ok := w.Known(e); ok && n != int64(100+i) || !ok && i > 1000 {
			t.Fatalf("after a removal the rank of %q is known as %d, %v; want %d", e, n, ok, 100+i)
		}
	}
}
