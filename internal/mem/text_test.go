package mem

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/kindredkv/kindred/internal/testkit"
)

// stored are blocks as a store has them.
type stored map[int][]byte

func (s stored) Blocks(from, to int, visit func(number int, block []byte) bool) {
	for number, more := from, true; more && number < to; number++ {
		if block, ok := s[number]; ok {
			more = visit(number, bytes.Clone(block))
		}
	}
}

func (s stored) Block(number int) []byte { return s[number] }

// TestTextsAreLikeStrings changes texts in parts, writes their blocks now and then, and goes on with what was written
// or with an older text.
func TestTextsAreLikeStrings(t *testing.T) {
	rng := rand.New(rand.NewPCG(testkit.Seed, 1))
	for range 200 {
		value := bytes.Repeat([]byte("v"), rng.IntN(3*BlockBytes))
		x, saved := TextOf(bytes.Clone(value)), stored{}
		for range 30 {
			at, part := rng.IntN(6*BlockBytes), bytes.Repeat([]byte{byte('a' + rng.IntN(26))}, 1+rng.IntN(2*BlockBytes))
			if rng.IntN(4) == 0 {
				part = make([]byte, 1+rng.IntN(2*BlockBytes))
			}
			if rng.IntN(3) == 0 {
				at = x.Len()
			}
			before, old := x, bytes.Clone(value)
			x = x.With(at, part)
			if grown := at + len(part) - len(value); grown > 0 {
				value = append(value, make([]byte, grown)...)
			}
			copy(value[at:], part)
			if !bytes.Equal(before.Part(0, before.Len()), old) {
				t.Fatal("a text has changed with the one that was made of it")
			}
			if same := bytes.Equal(value, old); x.Same(before) != same || before.Same(x) != same {
				t.Fatalf("whether a text is the same as before is told wrongly, want %v", same)
			}
			from := rng.IntN(len(value) + 1)
			to := from + rng.IntN(len(value)-from+1)
			if !bytes.Equal(x.Part(from, to), value[from:to]) || !bytes.Equal(x.Append([]byte("x"))[1:], value) ||
				x.Len() != len(value) {
				t.Fatalf("a text of %d bytes differs from the string, or its part from %d to %d does",
					len(value), from, to)
			}
			checkPieces(t, x, value, from, to, 1+rng.IntN(8))
			if rng.IntN(5) == 0 {
				all := rng.IntN(4) == 0
				written := stored{}
				if !all {
					maps.Copy(written, saved)
				}
				maps.Insert(written, x.Blocks(all))
				saved = written
				x = NewText(1, x.Len(), saved)
			}
		}
	}
}

// checkPieces reads up to some pieces of a text that should be value.
func checkPieces(t *testing.T, x *Text, value []byte, from, to, most int) {
	t.Helper()
	for at, piece := range x.Pieces(from, to) {
		if at != from || len(piece) == 0 || !bytes.HasPrefix(value[from:to], piece) {
			t.Fatalf("a wrong piece of %d bytes at %d, want one at %d", len(piece), at, from)
		}
		from, most = from+len(piece), most-1
		if most == 0 {
			return
		}
	}
	if from != to {
		t.Fatalf("the pieces end at %d, want %d", from, to)
	}
}

// TestEmptyPlacesTakeNothing sets a byte far behind the end of a string.
func TestEmptyPlacesTakeNothing(t *testing.T) {
	x := TextOf([]byte("a")).With(1<<30, []byte("b"))
	saved := stored{}
	maps.Insert(saved, x.Blocks(true))
	if len(saved) != 2 || x.Len() != 1<<30+1 || x.ToWrite() > 2*BlockBytes {
		t.Errorf("%d blocks of %d bytes, %d to write", len(saved), x.Len(), x.ToWrite())
	}
	if got := x.Part(1<<30-2, 1<<30+1); string(got) != "\x00\x00b" {
		t.Errorf("its end is %q", got)
	}
}
