package keyspace

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kindredkv/kindred/cluster/peers"
)

// A client's cursor is below 2⁵³ and decodes to its original position, or one slightly before it.
func TestClientsCursors(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		pos := rng.Uint64N(peers.EndOfKeys)
		cursor := toClientCursor(pos)
		if cursor >= 1<<53 {
			t.Fatalf("the cursor of %#x is %d", pos, cursor)
		}
		if back := fromClientCursor(cursor); back > pos || pos-back >= 1<<24 {
			t.Fatalf("the cursor of %#x leads to %#x", pos, back)
		}
		if pos >= 1<<24 && cursor >= pos {
			t.Fatalf("the cursor of %#x is %#x: an older node would continue after the position", pos, cursor)
		}
	}
}

// The oldest nodes return full positions. One that a client has rounded to floating point must not decode to a later
// position.
func TestCursorsOfOlderNodes(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 100_000 {
		pos := rng.Uint64N(peers.EndOfKeys)
		if back := fromClientCursor(pos); back > pos || pos-back > 1<<10 {
			t.Fatalf("the cursor %#x leads to %#x", pos, back)
		}
		text := strconv.FormatFloat(float64(pos), 'f', -1, 64) // as JavaScript writes it
		rounded, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		if back := fromClientCursor(rounded); back > pos {
			t.Fatalf("the cursor %#x, which was rounded to %#x, leads to %#x", pos, rounded, back)
		}
	}
	if fromClientCursor(0) != 0 {
		t.Error("0 does not begin")
	}
}
