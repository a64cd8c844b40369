package row

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	_ "github.com/kindredkv/kindred/internal/testkit" // seeds rapid
)

const cell object.CellName = "\x01"

func someKey(t *rapid.T, label string) object.Key {
	return object.Key{
		DB: rapid.Byte().Draw(t, label+" db"), Name: string(rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, label+" name")),
	}
}

// someObject is an object of one cell, as one write leaves it.
func someObject(t *rapid.T) *object.Object {
	at := causal.Time(rapid.Uint64Range(1, 1<<60).Draw(t, "time"))
	dot := causal.Dot{Actor: causal.Actor{Node: 7, Birth: at}, Time: at}
	payload := rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "payload")
	return &object.Object{
		Context: causal.Context{}.With(dot), Birth: at,
		Cells: []object.Cell{{Name: cell, Versions: []causal.Version{{Dot: dot, Payload: payload}}}},
	}
}

func same(a, b *object.Object) bool {
	return a.Context.Equal(b.Context) && bytes.Equal(object.Append(nil, a), object.Append(nil, b))
}

// TestKeysAreInTheOrderOfPlaces compares the keys of rows with the places of what they are the keys of.
func TestKeysAreInTheOrderOfPlaces(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := someKey(t, "a"), someKey(t, "b")
		one, other := AppendKey(nil, a), AppendKey(nil, b)
		if PlaceOf(a) < PlaceOf(b) != (bytes.Compare(one, other) < 0) && PlaceOf(a) != PlaceOf(b) {
			t.Fatalf("%v and %v have places %x and %x, keys %x and %x", a, b, PlaceOf(a), PlaceOf(b), one, other)
		}
		slot, at, back, err := SplitKey(one)
		if err != nil || back != a || slot != a.Slot() || at != PlaceOf(a).Position() {
			t.Fatalf("%v came back as %v at %d %x, %v", a, back, slot, at, err)
		}
		if string(one) >= CellsPrefix {
			t.Fatalf("%x is among the cells", one)
		}
	})
}

// TestCellsOfAGenerationAreOneRange has the rows of one generation between those of its neighbors.
func TestCellsOfAGenerationAreOneRange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := Generation{
			Slot: object.Slot(rapid.IntRange(0, object.Slots-1).Draw(t, "slot")),
			At:   causal.Time(rapid.Uint64Range(1, 1<<62).Draw(t, "at")),
		}
		name := object.CellName(rapid.SliceOfN(rapid.Byte(), 1, 20).Draw(t, "name"))
		if name[0] == object.CellsEnd[0] {
			name = object.CellsEnd // no other name begins with this byte
		}
		for _, key := range [][]byte{g.AppendCell(nil, name), g.AppendPiece(nil, 3)} {
			if bytes.Compare(key, g.AppendPrefix(nil)) < 0 || bytes.Compare(key, g.End()) >= 0 ||
				string(key) >= LocalPrefix {
				t.Fatalf("%x is not within %v", key, g)
			}
		}
		b := g.WalkAt(name)
		if bytes.Compare(b.At, b.First) < 0 || bytes.Compare(b.At, b.End) >= 0 && name != object.CellsEnd {
			t.Fatalf("a walk at %x is not within %x and %x", b.At, b.First, b.End)
		}
	})
}

// TestBirthsAreOfOneRun reads a row in the run that wrote it, and in the next.
func TestBirthsAreOfOneRun(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := someObject(t)
		b := Append(nil, 5, o)
		if back, err := Decode(b, 5, nil); err != nil || !same(back, o) || back.Birth != o.Birth {
			t.Fatalf("%v came back as %v, %v", o, back, err)
		}
		if back, err := Decode(b, 6, nil); err != nil || !same(back, o) || back.Birth != 0 {
			t.Fatalf("a run later %v came back as %v, %v", o, back, err)
		}
	})
}

// TestRowOfALaterDeadline reads a row that tells of another deadline.
func TestRowOfALaterDeadline(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o, at := someObject(t), rapid.Int64().Draw(t, "deadline")
		b := Append(AppendDue(nil, at), 5, o)
		if back, err := Decode(b, 5, nil); err != nil || !same(back, o) || back.Birth != o.Birth || DueIn(b) != at {
			t.Fatalf("%v under %d came back as %v under %d, %v", o, at, back, DueIn(b), err)
		}
	})
}

func TestCorruptHintsAreRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := &Hint{Debts: Owe(nil, []Owner{"a", "bb"}, 5), Object: someObject(t)}
		b := AppendHint(nil, 1, h)
		if back, err := DecodeHint(b, 1); err != nil || !slices.Equal(back.Debts, h.Debts) ||
			!same(back.Object, h.Object) {
			t.Fatalf("%v came back as %v, %v", h, back, err)
		}
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		if _, err := DecodeHint(b[:cut], 1); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("cut at %d: %v", cut, err)
		}
	})
}

// FuzzDecode reads any bytes as rows: they are refused or read, and nothing else happens.
func FuzzDecode(f *testing.F) {
	f.Add(Append(nil, 1, &object.Object{}))
	f.Add(Append(AppendDue(nil, 7), 1, &object.Object{}))
	f.Add(AppendHint(nil, 1, &Hint{Object: &object.Object{}}))
	f.Add(append(Pieces{Size: 3}.AppendHead(nil), formatInline))
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := Decode(b, 1, nil); (o == nil) == (err == nil) {
			t.Errorf("neither read nor refused: %v, %v", o, err)
		}
		if h, err := DecodeHint(b, 1); (h == nil) == (err == nil) {
			t.Errorf("neither read nor refused: %v, %v", h, err)
		}
	})
}
