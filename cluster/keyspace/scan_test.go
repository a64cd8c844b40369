package keyspace

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kindredkv/kindred/cluster/peers"
)

// A client's cursor is below 2⁵³ and leads to the place it was made for, or a little before it.
func TestClientsCursors(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		place := rng.Uint64N(peers.EndOfKeys)
		cursor := shownCursor(place)
		if cursor >= 1<<53 {
			t.Fatalf("the cursor of %#x is %d", place, cursor)
		}
		if back := placeShown(cursor); back > place || place-back >= 1<<24 {
			t.Fatalf("the cursor of %#x leads to %#x", place, back)
		}
		if place >= 1<<24 && cursor >= place {
			t.Fatalf("the cursor of %#x is %#x: an older node would go on behind the place", place, cursor)
		}
	}
}

// Nodes of the first versions give whole places. A place that a client has kept as a floating-point number is rounded, and must not
// lead behind the place.
func TestCursorsOfOlderNodes(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 100_000 {
		place := rng.Uint64N(peers.EndOfKeys)
		if back := placeShown(place); back > place || place-back > 1<<10 {
			t.Fatalf("the cursor %#x leads to %#x", place, back)
		}
		text := strconv.FormatFloat(float64(place), 'f', -1, 64) // as JavaScript writes it
		rounded, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		if back := placeShown(rounded); back > place {
			t.Fatalf("the cursor %#x, which was rounded to %#x, leads to %#x", place, rounded, back)
		}
	}
	if placeShown(0) != 0 {
		t.Error("0 does not begin")
	}
}
