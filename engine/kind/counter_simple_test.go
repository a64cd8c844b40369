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

// Each change of a simple object leaves the bytes that an edit does.
func TestSimpleObjectsEncodeLikeEdits(t *testing.T) {
	const self = 7
	random := rand.New(rand.NewPCG(uint64(testkit.Seed), 0))
	values := []string{"", "10", "-3", "word", "9223372036854775800", strings.Repeat("v", 200)}
	deltas := []int64{1, -1, 0, 300, math.MaxInt64, math.MinInt64 + 1}
	declined, added := 0, 0
	for range testkit.Rounds(300, 30_000) {
		var o *object.Object
		dot := causal.Dot{Node: self, Birth: 100, Time: 100}
		for range 12 {
			var simple object.Simple
			if o != nil && !simple.Decode(object.AppendPacked(nil, o, self), self) {
				t.Fatalf("%+v is not simple", o)
			}
			dot.Time += 1 << random.IntN(40)
			simple.Dot = dot
			e := object.NewEdit(o, dot)
			switch op, at := random.IntN(4), int64(random.IntN(3))*1000; {
			case op == 0:
				value := []byte(values[random.IntN(len(values))])
				Set(e, value, false)
				simple.SetValue(value)
				if at != object.NoDeadline {
					e.SetDeadline(at)
					simple.SetDeadline(at)
				}
			case op == 1 && o != nil:
				e.SetDeadline(at)
				simple.SetDeadline(at)
			default:
				delta := deltas[random.IntN(len(deltas))]
				addition, want, err := Add(o, delta)
				sum, ok := AddSimple(&simple, delta)
				if ok && (err != nil || sum != want) {
					t.Fatalf("%+v plus %d is %d, want %d, %v", o, delta, sum, want, err)
				}
				if err != nil {
					continue
				}
				addition.Make(e)
				if added++; !ok { // a total beyond 64 bits
					o, declined = e.Result(), declined+1
					continue
				}
			}
			o = e.Result()
			got, want := simple.Append(nil), object.AppendPacked(nil, o, self)
			if !bytes.Equal(got, want) || simple.Deadline() != o.Deadline() || simple.Digest() != o.Context.Digest() {
				t.Fatalf("seed %d: %+v is\n%x, want\n%x", testkit.Seed, simple, got, want)
			}
		}
	}
	if declined > added/10 {
		t.Errorf("%d of %d additions were declined", declined, added)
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
	for name, o := range map[string]*object.Object{
		"another store's": at(nil, 2, 10, add(1)),
		"two actors":      at(at(nil, 2, 10, add(1)), 1, 20, add(1)),
		"a settled total": settled,
		"a fraction":      at(nil, 1, 10, fraction),
		"two totals":      at(at(nil, 1, 10, add(1)), 1, 20, fraction),
		"another type":    at(nil, 1, 10, func(e *object.Edit) { Push(e, Left, []byte("1")) }),
		"a forgotten dot": {Context: causal.Context{{Node: 1, Birth: 1, Time: 20}}, Cells: settled.Cells[1:]},
	} {
		var simple object.Simple
		if simple.Decode(object.AppendPacked(nil, o, 1), 1) {
			if sum, ok := AddSimple(&simple, 1); ok {
				t.Errorf("%s: the sum is %d", name, sum)
			}
		}
	}
}
