package kind

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

// someText is a sketch of some elements, few or many, in either encoding.
func someText(t *rapid.T, label string) ([]byte, map[string]bool) {
	text, members := NewHLL(), map[string]bool{}
	if rapid.Bool().Draw(t, label+" dense") {
		text, _ = DenseHLL(text)
	}
	base, n := rapid.IntRange(0, 3000).Draw(t, label+" from"),
		rapid.SampledFrom([]int{0, 1, 5, 300, 2500}).Draw(t, label+" size")
	var elements [][]byte
	for i := range n {
		e := fmt.Sprint("element:", base+i)
		members[e] = true
		elements = append(elements, []byte(e))
	}
	text, changed, err := HLLAdd(text, elements)
	if err != nil || (changed > 0) != (n > 0) {
		t.Fatalf("adding %d elements to a new sketch: changed %v, %v", n, changed, err)
	}
	return text, members
}

func ranks(t *rapid.T, text []byte) []uint8 {
	out, err := HLLRanks(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Join is a semilattice join, and contains what was added to either side.
func TestHLLJoin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, inA := someText(t, "a")
		b, inB := someText(t, "b")
		ab, err := HLLJoin(a, b)
		if err != nil {
			t.Fatal(err)
		}
		ba, _ := HLLJoin(b, a)
		twice, _ := HLLJoin(ab, a)
		if !bytes.Equal(ab, ba) || !bytes.Equal(ab, twice) {
			t.Fatal("the order of joining shows, or how often it was done")
		}
		of := func(sets ...map[string]bool) (all [][]byte) {
			for _, set := range sets {
				for e := range set {
					all = append(all, []byte(e))
				}
			}
			return all
		}
		if _, changed, _ := HLLAdd(ab, of(inA, inB)); changed > 0 {
			t.Fatal("an element of one side is not in the join")
		}
		both, _, _ := HLLAdd(NewHLL(), of(inA, inB))
		if !slices.Equal(ranks(t, ab), ranks(t, both)) {
			t.Fatal("the join is another sketch than that of all elements")
		}
		if IsDenseHLL(ab) != (IsDenseHLL(a) || IsDenseHLL(b) || IsDenseHLL(both)) {
			t.Fatal("the join is dense while neither side nor its size asks for it, or the other way round")
		}
	})
}

func TestHLLCountIsNear(t *testing.T) {
	if err := CheckHLL(); err != nil {
		t.Fatal(err)
	}
}

// Both encodings hold the same registers, and a sketch that does not fit the sparse one becomes dense.
func TestHLLEncodings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s hllSketch
		for range rapid.SampledFrom([]int{0, 1, 20, 4000}).Draw(t, "count") {
			i := rapid.IntRange(0, hllRegisters-1).Draw(t, "register")
			length := rapid.IntRange(1, 9).Draw(t, "length")
			rank := uint8(rapid.IntRange(1, maxRank).Draw(t, "rank"))
			for ; length > 0 && i < hllRegisters; length-- {
				s.registers[i] = rank
				i++
			}
		}
		packed := s
		packed.dense = true
		for _, text := range [][]byte{s.text(), packed.text()} {
			if !IsHLL(text) || !slices.Equal(ranks(t, text), s.registers[:]) {
				t.Fatalf("encoded as %x and so on, it is something else", text[:20])
			}
			if !IsDenseHLL(text) && slices.Max(s.registers[:]) > sparseRank ||
				len(text) > sparseMax && !IsDenseHLL(text) {
				t.Fatal("sparse cannot hold that")
			}
		}
	})
}

func FuzzHLL(f *testing.F) {
	f.Add(NewHLL())
	d, _ := DenseHLL(NewHLL())
	f.Add(d)
	f.Add([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x7f\xfe\x81"))
	f.Fuzz(func(t *testing.T, text []byte) {
		joined, err := HLLJoin(text, NewHLL())
		if (err == nil) != IsHLL(text) {
			t.Fatalf("Is says %v, Join %v", IsHLL(text), err)
		}
		if err == nil {
			a, _ := HLLRanks(text)
			b, _ := HLLRanks(joined)
			if !slices.Equal(a, b) {
				t.Fatal("a register has changed")
			}
			if n, err := HLLCount(text); err != nil || n < 0 {
				t.Fatalf("count %d, %v", n, err)
			}
		}
		_, _, _ = HLLAdd(text, [][]byte{[]byte("x")})
	})
}

// Changing the runs of a sketch gives the same bytes and counts as decoding all its registers.
func TestSparseSketchIsChangedLikeADecodedOne(t *testing.T) {
	text := NewHLL()
	for i := 0; !IsDenseHLL(text); i++ {
		elements := [][]byte{fmt.Append(nil, i), fmt.Append(nil, i/2)}[:1+i%2]
		want, wantChanged, _ := addDecoded(text, elements)
		got, changed, err := HLLAdd(text, elements)
		if err != nil || changed != wantChanged || !bytes.Equal(got, want) {
			t.Fatalf("element %d: %d changes, want %d; %v\n%s\nwant %s",
				i, changed, wantChanged, err, HLLRuns(got), HLLRuns(want))
		}
		text = got
		alone, _ := HLLCount(text)
		if joined, _ := HLLCount(text, text); alone != joined {
			t.Fatalf("element %d: the count is %d, want %d", i, alone, joined)
		}
	}
}
