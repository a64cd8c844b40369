package dedup

import (
	"math/rand/v2"
	"testing"
)

// TestGenerationsAreMaps compares random changes with those of two plain maps.
func TestGenerationsAreMaps(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	g := generations[int]{lifetime: 1500}
	var want [2]map[commandID]int
	draw := func() commandID { return commandID{random.Uint64N(2), random.Uint64N(5*pageNumbers) - pageNumbers} }
	for step := range 20_000 {
		if g.rotate(int64(step)) {
			want = [2]map[commandID]int{{}, want[0]}
		}
		if n := draw(); random.IntN(3) > 0 {
			g.put(n, step)
			want[0][n] = step
		} else {
			g.remove(n)
			delete(want[0], n)
			delete(want[1], n)
		}
		n, wanted, from := draw(), 0, -1
		for i := len(want) - 1; i >= 0; i-- {
			if v, ok := want[i][n]; ok {
				wanted, from = v, i
			}
		}
		if got, generation := g.at(n); got != wanted || generation != from {
			t.Fatalf("step %d: %v is %d of generation %d, want %d of %d", step, n, got, generation, wanted, from)
		}
	}
}
