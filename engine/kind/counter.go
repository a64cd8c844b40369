package kind

import (
	"math/big"
	"strconv"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// counterState is a decoded counter: the newest value, and the sums of the unsettled increments to add to it.
type counterState struct {
	base               []byte // nil without a value
	baseDot            causal.Dot
	latest             causal.Dot // of the increments
	whole, fraction    amount     // in ones and in units
	counted, fractions bool       // there are increments, and some in units
}

// include adds a version of an increment cell, less its settled part.
func (t *counterState) include(name object.CellName, dot causal.Dot, payload []byte, s settled) {
	if t.counted = true; t.latest.Compare(dot) < 0 {
		t.latest = dot
	}
	switch epoch, total, ok := readTotal(name, payload); {
	case !ok:
	case name[1] == units:
		t.fraction, t.fractions = t.fraction.plus(s.rest(name, epoch, total)), true
	default:
		t.whole = t.whole.plus(s.rest(name, epoch, total))
	}
}

func counterOf(o *object.Object) (t counterState) {
	cells := o.Prefixed(stringPrefix)
	if len(cells) > 0 && cells[0].Name == object.ValueCell {
		t.base, t.baseDot = sketched(&cells[0]), cells[0].Newest().Dot
		if t.base == nil {
			t.base = []byte{}
		}
		cells = cells[1:]
	}
	if len(cells) > 0 {
		s := settledOf(o)
		for i := range cells {
			v := cells[i].Newest()
			t.include(cells[i].Name, v.Dot, v.Payload, s)
		}
	}
	return t
}

// Increments returns the number of running totals of a counter, and 0 for any other object.
func Increments(o *object.Object) (n int) {
	for i := range o.Cells {
		if name := o.Cells[i].Name; len(name) == nameSize && name[:1] == stringPrefix {
			n++
		}
	}
	return n
}

// numberOf is counterOf for arithmetic, and accepts nil. Of a long string it reads enough to show that it is no number.
func numberOf(o *object.Object) counterState {
	switch {
	case o == nil:
		return counterState{}
	case isText(o):
		return counterState{base: Substring(o, 0, maxFloatText+1)}
	default:
		return counterOf(o)
	}
}

// newest returns the dot of the latest write that contributes to the visible value.
func (t *counterState) newest() causal.Dot {
	if t.baseDot.Compare(t.latest) < 0 {
		return t.latest
	}
	return t.baseDot
}

// integer returns the exact sum when the value and all increments are integers.
func (t *counterState) integer() (amount, bool) {
	var base int64
	if t.base != nil {
		var ok bool
		if base, ok = wire.ParseInt(t.base); !ok {
			return amount{}, false
		}
	}
	return t.whole.plus(amount{small: base}), !t.fractions
}

// decimal returns the exact sum in units when the value is a finite number, after rounding it as Redis would.
func (t *counterState) decimal() (amount, bool) {
	var base amount
	if t.base != nil {
		x, ok := ParseFloat(t.base)
		if !ok || x.IsInf() {
			return amount{}, false
		}
		base = unitsOf(x)
	}
	return base.plus(t.whole.times(unitsPerOne)).plus(t.fraction), true
}

// text returns the visible value, or nil if there is neither a value nor an increment.
func (t *counterState) text(arena *object.Arena) []byte {
	if !t.counted {
		return t.base
	}
	if sum, ok := t.integer(); ok {
		return strconv.AppendInt(arena.Bytes(len("-9223372036854775808")), sum.saturated(), 10)
	}
	if sum, ok := t.decimal(); ok {
		return formatUnits(sum)
	}
	return t.base
}

// Addition is an increment that has been validated against the visible value, but not applied yet.
type Addition struct {
	counts byte
	delta  amount
}

// Add prepares adding delta to the integer value of o, which is 0 if o is nil, and returns the new value. It fails with
// ErrNotInteger or ErrOverflow.
func Add(o *object.Object, delta int64) (Addition, int64, error) {
	t := numberOf(o)
	return t.add(delta)
}

func (t *counterState) add(delta int64) (Addition, int64, error) {
	sum, ok := t.integer()
	if !ok {
		// Fractional increments may sum to an integer in range.
		shown, fits := wire.ParseInt(t.text(nil))
		if !fits {
			return Addition{}, 0, ErrNotInteger
		}
		sum = amount{small: shown}
	}
	if _, ok := addInt(sum.saturated(), delta); !ok {
		return Addition{}, 0, ErrOverflow
	}
	by := amount{small: delta}
	return Addition{ones, by}, sum.plus(by).saturated(), nil
}

// AddFloat is Add for floating-point numbers. It fails with ErrNotFloat or ErrNotFinite.
func AddFloat(o *object.Object, delta *big.Float) (Addition, []byte, error) {
	t := numberOf(o)
	return t.addFloat(delta)
}

// float returns the visible number, which may be infinite, and the exact sum in units that it represents.
func (t *counterState) float() (x *big.Float, exact amount, ok bool) {
	exact, finite := t.decimal()
	if finite && t.counted || t.base == nil {
		x, ok = floatOfUnits(exact)
	} else {
		x, ok = ParseFloat(t.base)
	}
	return x, exact, ok
}

func (t *counterState) addFloat(delta *big.Float) (Addition, []byte, error) {
	x, before, ok := t.float()
	if !ok {
		return Addition{}, nil, ErrNotFloat
	}
	if x.IsInf() || delta.IsInf() {
		return Addition{}, nil, ErrNotFinite
	}
	if x.Add(x, delta); x.MantExp(nil) > maxExponent {
		return Addition{}, nil, ErrNotFinite
	}
	after := unitsOf(x)
	return Addition{units, after.minus(before)}, formatUnits(after), nil
}

// Make applies the addition to the object that it was prepared for. It adds to the running total of the edit's actor,
// or starts one.
func (a Addition) Make(e *object.Edit) {
	name := incrementNameIn(e.Buffer(nameSize), a.counts, e.Dot().Actor)
	i := increment{name: name, epoch: e.Dot().Time}
	if c := e.Cell(name); c != nil {
		v := c.Newest()
		i, _ = readIncrement(name, v.Dot.Time, v.Payload)
	}
	i.total = i.total.plus(a.delta)
	e.Put(name, i.payload(e.Buffer(16)))
}
