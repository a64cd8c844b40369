package kind

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/testkit"
)

// simpleWorld is the stores of one key, which write it and merge each other's objects.
type simpleWorld struct {
	*testing.T
	random  *rand.Rand
	objects []*object.Object
	now     causal.Time
	simple  object.Simple // reused, as by a store

	tried, done [2]int // writes and merges, while the objects were simple
}

// Each write and merge of a simple object leaves the bytes that an edit or a join does.
func TestSimpleObjectsEncodeLikeEdits(t *testing.T) {
	random := rand.New(rand.NewPCG(uint64(testkit.Seed), 0))
	for _, c := range []struct{ stores, restartIn, leastPercent int }{{1, math.MaxInt, 90}, {1, 3, 60}, {3, 6, 25}} {
		w := &simpleWorld{T: t, random: random}
		for range testkit.Rounds(600, 30_000) {
			w.objects, w.now = make([]*object.Object, c.stores), 100
			for range 16 {
				if i, from := random.IntN(c.stores), random.IntN(c.stores); i != from {
					w.merge(i, from)
				} else {
					w.write(i, random.IntN(c.restartIn) == 0)
				}
			}
		}
		for i, tried := range w.tried {
			if w.done[i] < tried*c.leastPercent/100 {
				t.Errorf("%+v: of %v writes and merges, %v were not declined", c, w.tried, w.done)
			}
		}
	}
}

// load decodes the object of a store, and reports whether it is simple.
func (w *simpleWorld) load(i int) bool {
	o := w.objects[i]
	if o == nil {
		w.simple.Reset()
		return true
	}
	want := o.Cell(settledCell) == nil && (len(o.Cells) == 0 || !o.Tombstone())
	for _, c := range o.Cells {
		want = want && len(c.Versions) == 1
	}
	simple := w.simple.Decode(object.AppendPacked(nil, o, causal.Node(i+1)), causal.Node(i+1))
	if simple != want || (simple && w.simple.Deadline() != o.Deadline()) {
		w.Fatalf("seed %d: %+v decodes as %+v, %v", testkit.Seed, o, w.simple, simple)
	}
	return simple
}

func (w *simpleWorld) write(i int, restarted bool) {
	values := []string{"", "10", "-3", "word", "9223372036854775800", strings.Repeat("v", 200)}
	deltas := []int64{1, -1, 0, 300, math.MaxInt64, math.MinInt64 + 1}
	w.now += 1 << w.random.IntN(40)
	o, dot := w.objects[i], causal.Dot{Node: causal.Node(i + 1), Birth: w.now, Time: w.now}
	if o != nil && o.Birth != 0 && !restarted {
		dot.Birth = o.Birth
	}
	e, simple, wasSimple, done := object.NewEdit(o, dot), &w.simple, w.load(i), true
	if !wasSimple {
		simple.Reset()
	}
	simple.Begin(dot)
	switch op, at := w.random.IntN(9), int64(w.random.IntN(3))*1000; {
	case op == 0:
		Clear(e)
		wasSimple = false // a simple write leaves a key that exists
	case op < 3:
		value := []byte(values[w.random.IntN(len(values))])
		Set(e, value, false)
		if done = SetSimple(simple, value); at != object.NoDeadline {
			e.SetDeadline(at)
			simple.SetDeadline(at)
		}
	case op < 5 && o != nil && !o.Tombstone():
		e.SetDeadline(at)
		simple.SetDeadline(at)
	default:
		delta := deltas[w.random.IntN(len(deltas))]
		addition, want, err := Add(o, delta)
		sum, ok := AddSimple(simple, delta)
		if done = ok; wasSimple && ok && (err != nil || sum != want) {
			w.Fatalf("%+v plus %d is %d, want %d, %v", o, delta, sum, want, err)
		}
		if err != nil {
			return
		}
		addition.Make(e)
	}
	if w.objects[i] = e.Result(); wasSimple {
		w.compare(i, 0, done)
	}
}

func (w *simpleWorld) merge(i, from int) {
	own, theirs := w.objects[i], w.objects[from]
	if theirs == nil {
		return
	}
	wasSimple, news := w.load(i), own == nil || !own.Context.CoversAll(theirs.Context)
	merged := wasSimple && w.simple.Merge(theirs)
	if merged && !news {
		w.Fatalf("%+v has merged the older %+v", own, theirs)
	}
	if w.objects[i] = object.Join(own, theirs); wasSimple && news {
		w.compare(i, 1, merged && w.simple.Fits())
	}
}

// compare counts a change, and checks its result unless it was declined.
func (w *simpleWorld) compare(i, counter int, done bool) {
	if w.tried[counter]++; !done {
		return
	}
	w.done[counter]++
	o, simple, self := w.objects[i], &w.simple, causal.Node(i+1)
	got, want := simple.Append(nil, self), object.AppendPacked(nil, o, self)
	alike := simple.Deadline() == o.Deadline() && simple.Context.Equal(o.Context)
	if !simple.Fits() || !bytes.Equal(got, want) || !alike {
		w.Fatalf("seed %d: %+v is\n%x, want\n%x", testkit.Seed, simple, got, want)
	}
	if got, want := simple.AppendWhole(nil), object.Append(nil, o); !bytes.Equal(got, want) {
		w.Fatalf("seed %d: %+v is sent as\n%x, want\n%x", testkit.Seed, simple, got, want)
	}
}

func TestWhatIsNoSimpleCounter(t *testing.T) {
	fraction := func(e *object.Edit) {
		half, _ := ParseFloat([]byte("0.5"))
		addition, _, _ := AddFloat(e.Object(), half)
		addition.Make(e)
	}
	settled := at(at(nil, 2, 10, add(3)), 1, 20, set("5"))
	settled.Context = causal.Context{{Node: 1, Birth: 1, Time: 20}} // as after WithoutDeadActors
	var crowded *object.Object
	for node := range causal.Node(causal.PruneAbove) {
		crowded = at(crowded, node+1, causal.Time(100+node), add(1))
	}
	for name, o := range map[string]*object.Object{
		"a settled total":  settled,
		"a fraction":       at(nil, 1, 10, fraction),
		"two totals":       at(at(nil, 1, 10, add(1)), 1, 20, fraction),
		"another type":     at(nil, 1, 10, func(e *object.Edit) { Push(e, Left, []byte("1")) }),
		"actors to prune":  crowded,
		"siblings of both": object.Join(at(nil, 1, 10, set("1")), at(nil, 2, 20, set("2"))),
	} {
		var simple object.Simple
		if simple.Decode(object.AppendPacked(nil, o, 1), 1) {
			simple.Begin(causal.Dot{Node: 1, Birth: 1, Time: 1000})
			if sum, ok := AddSimple(&simple, 1); ok {
				t.Errorf("%s: the sum is %d", name, sum)
			}
		}
	}
}

// A counter stays simple when a restart or another store adds an actor. Its value then cannot be replaced that way.
func TestSimpleCounterWithSeveralActors(t *testing.T) {
	o := at(at(at(nil, 2, 10, set("100")), 3, 20, add(20)), 1, 30, add(3))
	var simple object.Simple
	if !simple.Decode(object.AppendPacked(nil, o, 1), 1) {
		t.Fatalf("%+v is not simple", o)
	}
	simple.Begin(causal.Dot{Node: 1, Birth: 40, Time: 40})
	if sum, ok := AddSimple(&simple, 1000); !ok || sum != 1123 {
		t.Errorf("the sum is %d, %v", sum, ok)
	}
	if SetSimple(&simple, []byte("0")) {
		t.Error("the totals of other actors were removed without being settled")
	}
}
