package object

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/causal"
)

// Every object of a random history survives the packed encoding, at its writer and at other stores.
func TestPackedRoundTrip(t *testing.T) {
	var reused Arena
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, 3)
		w.run()
		arena := []*Arena{nil, &reused}[rapid.IntRange(0, 1).Draw(t, "arena")]
		objects := w.replicas
		for _, s := range w.sent {
			objects = append(objects, s.whole)
		}
		for _, o := range objects {
			want, i := *orEmpty(o), w.pick("self")
			self := causal.Node(i + 1)
			want.Birth = 0
			if w.births[i] != 0 && want.Context.Covers(dot(self, w.births[i], w.births[i])) {
				want.Birth = rapid.SampledFrom([]causal.Time{0, w.births[i]}).Draw(t, "birth")
			}
			got, err := DecodePacked(arena, AppendPacked(nil, &want, self), self)
			if err != nil || got.Birth != want.Birth || !bytes.Equal(Append(nil, got), Append(nil, &want)) {
				t.Fatalf("decoded %+v, %v; want %+v", got, err, want)
			}
			reused.Clear()
		}
	})
}

// withFields returns a hash with n fields, in whose names some bits of the hash are flipped.
func withFields(n int, flipped byte) *Object {
	e := NewEdit(nil, dot(7, 100, 100))
	for i := range n {
		name := AppendElementName(nil, Hash, make([]byte, i))
		name[1] ^= flipped
		e.Put(CellName(name), []byte("v"))
	}
	return e.Result()
}

func TestSmallObjectsArePackedWithoutHashes(t *testing.T) {
	for fields, saved := range map[int]int{2: 0, 3: 12, maxShort: 4 * maxShort, maxShort + 1: 0} {
		var sizes [2]int
		for flipped := range sizes {
			want := withFields(fields, byte(flipped))
			packed := AppendPacked(nil, want, 7)
			got, err := DecodePacked(nil, packed, 7)
			if err != nil || !bytes.Equal(Append(nil, got), Append(nil, want)) {
				t.Errorf("decoded %+v, %v; want %+v", got, err, want)
			}
			sizes[flipped] = len(packed)
		}
		if sizes[1]-sizes[0] != saved {
			t.Errorf("%d fields take %v bytes, want %d fewer with the right hashes", fields, sizes, saved)
		}
	}
}

func TestDecodePackedRefusesEveryTruncation(t *testing.T) {
	whole := AppendPacked(nil, sample(), 7)
	for n := range whole {
		if _, err := DecodePacked(nil, whole[:n], 7); err == nil {
			t.Fatalf("the first %d of %d bytes decoded", n, len(whole))
		}
	}
	if _, err := DecodePacked(nil, append(whole, 0), 7); err == nil {
		t.Fatal("a trailing byte was accepted")
	}
}

// FuzzDecodePacked checks that any bytes are refused, or are an object that survives another round trip.
func FuzzDecodePacked(f *testing.F) {
	plain := NewEdit(nil, dot(7, 100, 100))
	plain.Put(ValueCell, []byte("value"))
	for _, o := range []*Object{{}, sample(), plain.Result(), withFields(3, 0)} {
		whole := AppendPacked(nil, o, 7)
		f.Add(whole)
		for i := range whole {
			damaged := bytes.Clone(whole)
			damaged[i] ^= 0x0f
			f.Add(damaged)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := DecodePacked(nil, b, 7)
		if err != nil {
			return
		}
		again, err := DecodePacked(nil, AppendPacked(nil, o, 7), 7)
		if err != nil || !bytes.Equal(Append(nil, again), Append(nil, o)) {
			t.Fatalf("%x is %+v, and then %+v, %v", b, o, again, err)
		}
	})
}

func FuzzDecodeSimple(f *testing.F) {
	var o *Object
	for i, name := range []CellName{ValueCell, ValueCell, ExpiryCell, ValueCell + "+", ValueCell + "."} {
		e := NewEdit(o, dot(causal.Node(7+i%3), 100, causal.Time(100+i)))
		e.Put(name, []byte("12345678"))
		o = e.Result()
		whole := AppendPacked(nil, o, 7)
		for i := range whole {
			damaged := bytes.Clone(whole)
			damaged[i] ^= 0x0f
			f.Add(damaged)
			f.Add(whole[:i+1])
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var simple, again Simple
		if !simple.Decode(b, 7) {
			return
		}
		if _, err := DecodePacked(nil, b, 7); err != nil {
			t.Fatalf("%x is simple, but no object: %v", b, err)
		}
		if simple.Context = simple.Base; !simple.Fits() || !isCanonical(simple.Base) {
			return
		}
		encoded := simple.Append(nil, 7)
		decoded := again.Decode(encoded, 7)
		if again.Context = again.Base; !decoded || !bytes.Equal(again.Append(nil, 7), encoded) {
			t.Fatalf("%x is %+v, and then %+v", b, simple, again)
		}
	})
}

// isCanonical reports whether a context has each actor once, in order. Stores do not check that in their own records.
func isCanonical(c causal.Context) bool {
	_, _, err := causal.DecodeContext(nil, causal.AppendContext(nil, c))
	return err == nil
}
