package mem

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestWhatIsTakenIsZeroAndTheCallersAlone(t *testing.T) {
	var a Arena[int]
	rng := rand.New(rand.NewPCG(1, 2))
	for _, longest := range []int{1, 3, 100, 5000, 3} {
		var taken [][]int
		for number := range 500 {
			n := rng.IntN(longest + 1)
			values := a.Take(n)
			if cap(values) != n || !slices.Equal(values, make([]int, n)) {
				t.Fatalf("Take(%d) is %d, with a capacity of %d", n, values, cap(values))
			}
			for i := range values {
				values[i] = number
			}
			taken = append(taken, values)
		}
		for number, values := range taken {
			if slices.ContainsFunc(values, func(v int) bool { return v != number }) {
				t.Fatalf("slice %d has become %d", number, values)
			}
		}
		if a.Clear(); len(a.chunk) > maxBytes/4 {
			t.Fatalf("%d values are kept", len(a.chunk))
		}
	}
}

func TestBatchesOfOneSizeAllocateNothing(t *testing.T) {
	var a Arena[string]
	batch := func() {
		for range 1000 {
			*a.New() = a.Take(2)[1]
		}
		a.Clear()
	}
	batch()
	if n := testing.AllocsPerRun(10, batch); n != 0 {
		t.Errorf("%v allocations a batch", n)
	}
}

// Stores keep a large argument without a copy.
func TestLargeSlicesOutliveClear(t *testing.T) {
	var a Arena[byte]
	for range maxBytes {
		a.New()
	}
	a.Clear()
	large := a.Take(largeBytes)
	large[0] = 1
	if a.Clear(); large[0] != 1 {
		t.Error("a large slice was cleared")
	}
}
