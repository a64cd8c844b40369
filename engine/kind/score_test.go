package kind

import (
	"bytes"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

func TestParseScore(t *testing.T) {
	for text, want := range map[string]float64{
		"1": 1, "-1.5": -1.5, "+3": 3, ".5": 0.5, "5.": 5, "1e3": 1000, "0x10": 16, "0x1p4": 16,
		"-0x.8": -0.5, "inf": math.Inf(1),
		"-Infinity": math.Inf(-1), "+INF": math.Inf(1), "0e999999": 0, "0x0p-9999": 0,
		"4.9e-324": 5e-324, "1.7976931348623157e308": math.MaxFloat64,
	} {
		if x, ok := ParseScore([]byte(text)); !ok || x != want {
			t.Errorf("%q is %v (%v), want %v", text, x, ok, want)
		}
	}
	for _, text := range []string{
		"", " 1", "1 ", "nan", "-nan", "x", "1e", "0x", "1_0", "0x_1", "1e400", "-1e400", "1e-400", "0x1p-2000", "--1",
		"1,5", "infinit", "1\x00",
	} {
		if x, ok := ParseScore([]byte(text)); ok {
			t.Errorf("%q is %v, and is no score", text, x)
		}
	}
}

func TestParseReach(t *testing.T) {
	for text, want := range map[string]Reach[float64]{
		"": {}, "(": {Excluded: true}, "(1": {At: 1, Excluded: true}, " 1": {At: 1}, "( 1": {At: 1, Excluded: true},
		"1e400": {At: math.Inf(1)},
		"(-inf": {At: math.Inf(-1), Excluded: true}, "1e-400": {},
	} {
		if r, ok := ParseReach([]byte(text)); !ok || r != want {
			t.Errorf("%q is %+v (%v), want %+v", text, r, ok, want)
		}
	}
	for _, text := range []string{"nan", "x", "((1", "1 ", "[1"} {
		if r, ok := ParseReach([]byte(text)); ok {
			t.Errorf("%q is %+v, and is no score", text, r)
		}
	}
}

// Sums of floats are exact, whatever their order.
func TestDyadicSums(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := rapid.SliceOfN(rapid.Float64Range(-math.MaxFloat64, math.MaxFloat64), 0, 8).Draw(t, "numbers")
		var sum, back dyadic
		for i, x := range list {
			sum = sum.plus(dyadicOf(x))
			back = back.plus(dyadicOf(list[len(list)-1-i]))
		}
		if sum.float64() != back.float64() {
			t.Fatalf("%v and %v", sum.float64(), back.float64())
		}
		again, ok := decodeDyadic(appendDyadic(nil, sum))
		if !ok || again.float64() != sum.float64() {
			t.Fatalf("%v comes back as %v", sum, again)
		}
		for _, x := range list {
			sum = sum.minus(dyadicOf(x))
		}
		if sum.float64() != 0 {
			t.Fatalf("%v is left", sum)
		}
	})
}

// What one node sets and counts by turns takes no more than one total.
func TestOneActorHasOneTotal(t *testing.T) {
	var o *object.Object
	for i := range 50 {
		o = at(o, 1, causal.Time(100+i), func(e *object.Edit) {
			if i%3 == 0 {
				SetScore(e, []byte("m"), 0.1)
			} else {
				AddToScore(e, []byte("m"), 0.3)
			}
		})
	}
	s := scoreStateOf(o.Cell(elementName(object.ZSet, []byte("m"))).Versions)
	if len(s.settled) > 1 || len(s.running) > 1 {
		t.Errorf("%d settled and %d running totals", len(s.settled), len(s.running))
	}
}

// A score that ever more actors count does not grow without bound, and stays what it is.
func TestTotalsAreBounded(t *testing.T) {
	member := []byte("m")
	var o *object.Object
	for i := range 500 {
		o = at(o, causal.Node(i+1), causal.Time(100+i), func(e *object.Edit) {
			if i%7 == 3 {
				SetScore(e, member, float64(i)+1) // what it is, and one more
			} else {
				AddToScore(e, member, 1)
			}
		})
		if score, _ := Score(o, member); score != float64(i)+1 {
			t.Fatalf("%v after %d increments", score, i+1)
		}
	}
	if n := o.Size(); n > 20_000 {
		t.Errorf("the object takes %d bytes", n)
	}
}

// FuzzScoreState reads what might come from a damaged disk or another version.
func FuzzScoreState(f *testing.F) {
	var seed []byte
	base := at(nil, 1, 10, func(e *object.Edit) { SetScore(e, []byte("m"), 2) })
	for i := range 3 {
		base = at(base, causal.Node(i+1), causal.Time(20+i), func(e *object.Edit) { AddToScore(e, []byte("m"), 0.5) })
		seed = base.Cell(elementName(object.ZSet, []byte("m"))).Versions[0].Payload
		f.Add(seed, seed)
	}
	f.Add(bytes.Repeat([]byte{0xff}, 100), []byte("="))
	f.Fuzz(func(_ *testing.T, a, b []byte) {
		versions := []causal.Version{{Dot: causal.Dot{Time: 1}, Payload: a}, {Dot: causal.Dot{Time: 2}, Payload: b}}
		scoreOf(versions[:1])
		scoreOf(versions)
		s := scoreStateOf(versions)
		s.count(1, causal.Dot{Time: 3})
		s.payload(&object.Edit{}, 1)
	})
}

func TestFoldingOverridesNoConcurrentAssignment(t *testing.T) {
	member := []byte("m")
	o := at(nil, 1, 10, func(e *object.Edit) { SetScore(e, member, 10_000) })
	assigned := at(o, 3, 100, func(e *object.Edit) { SetScore(e, member, 5) })
	for i := range 2 * maxRunning {
		o = at(o, causal.Node(1+i%2), causal.Time(200+i), func(e *object.Edit) { AddToScore(e, member, 1) })
	}
	if got, _ := Score(object.Join(o, assigned), member); got <= 5 || got > 5+2*maxRunning {
		t.Errorf("the score is %v", got)
	}
}

func TestConcurrentIncrementsAddUpAfterAnyNumberOfActors(t *testing.T) {
	member, now := []byte("m"), causal.Time(0)
	write := func(o *object.Object, node int, change func(*object.Edit)) *object.Object {
		now++
		return at(o, causal.Node(node), now, change)
	}
	add := func(n float64) func(*object.Edit) { return func(e *object.Edit) { AddToScore(e, member, n) } }
	var base *object.Object
	for actors := 1; actors <= 3*maxSettled; actors++ {
		base = write(base, actors, add(1000))
		a, b := write(base, 1001, add(1)), write(base, 1002, add(10))
		assigned := write(base, 1003, func(e *object.Edit) { SetScore(e, member, 5) })
		both, before := object.Join(a, b), float64(1000*actors)
		for name, c := range map[string]struct {
			one, other *object.Object
			want       float64
		}{
			"two new actors":         {a, b, before + 11},
			"one continues":          {write(both, 1004, add(100)), write(b, 1002, add(10)), before + 121},
			"the first one returns":  {write(base, 1, add(100)), a, before + 101},
			"an earlier assignment":  {assigned, write(base, 1005, add(1)), 6},
			"the latest one goes on": {write(base, actors, add(100)), a, before + 101},
		} {
			if got, _ := Score(object.Join(c.one, c.other), member); got != c.want {
				t.Errorf("after %d actors, %s: %v, want %v", actors, name, got, c.want)
			}
		}
		if s := scoreStateOf(base.Cells[len(base.Cells)-1].Versions); len(s.running)+len(s.settled) > 2*maxSettled {
			t.Fatalf("%d running and %d settled totals", len(s.running), len(s.settled))
		}
	}
}
