package kind

import (
	"math/big"
	"strconv"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// counterState is a decoded counter: the newest value, and the increments to add to it.
type counterState struct {
	base       []byte // nil without a value
	baseDot    causal.Dot
	increments []object.Cell
	settled    settled
}

func counterOf(o *object.Object) counterState {
	cells := o.Prefixed(stringPrefix)
	var t counterState
	if len(cells) > 0 && cells[0].Name == object.ValueCell {
		t.base, t.baseDot = sketched(&cells[0]), cells[0].Newest().Dot
		if t.base == nil {
			t.base = []byte{}
		}
		cells = cells[1:]
	}
	if len(cells) > 0 {
		t.increments, t.settled = cells, settledOf(o)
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
	dot := t.baseDot
	for i := range t.increments {
		if d := t.increments[i].Newest().Dot; dot.Compare(d) < 0 {
			dot = d
		}
	}
	return dot
}

// sum adds up the integer and the fractional increments separately. fractions reports whether there are any of the
// latter.
func (t *counterState) sum() (whole, fraction amount, fractions bool) {
	for i := range t.increments {
		c := &t.increments[i]
		v := c.Newest()
		inc, ok := readIncrement(c.Name, v.Dot.Time, v.Payload)
		switch {
		case !ok:
		case inc.counts() == units:
			fraction, fractions = fraction.plus(t.settled.rest(inc)), true
		default:
			whole = whole.plus(t.settled.rest(inc))
		}
	}
	return whole, fraction, fractions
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
	whole, _, fractions := t.sum()
	return whole.plus(amount{small: base}), !fractions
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
	whole, fraction, _ := t.sum()
	return base.plus(whole.times(unitsPerOne)).plus(fraction), true
}

// text returns the visible value, or nil if there is neither a value nor an increment.
func (t *counterState) text() []byte {
	if len(t.increments) == 0 {
		return t.base
	}
	if sum, ok := t.integer(); ok {
		return strconv.AppendInt(nil, sum.saturated(), 10)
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
		shown, fits := wire.ParseInt(t.text())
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
	text := t.base
	if finite && len(t.increments) > 0 || text == nil {
		text = formatUnits(exact)
	}
	x, ok = ParseFloat(text)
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
