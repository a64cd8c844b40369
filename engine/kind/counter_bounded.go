package kind

import (
	"errors"
	"math/big"

	"github.com/kindredkv/kindred/engine/object"
)

// Errors of bounded additions. Nothing was changed.
var (
	// ErrAppliedOverflow means that the distance to the bound does not fit 64 bits.
	ErrAppliedOverflow = errors.New("applied increment would overflow")
	// ErrAppliedInfinite means that the distance to the bound is not a finite long double.
	ErrAppliedInfinite = errors.New("applied increment would be Infinity")
	// ErrInfinite means that the visible value is an infinity.
	ErrInfinite = errors.New("value cannot be Infinity")
)

// Bounds limit the result of an addition; both are inclusive. They are checked against the value that this node shows,
// so concurrent additions can pass a bound together.
type Bounds[N any] struct {
	Lower, Upper N
	// Saturate clamps a result that is out of bounds. Without it the addition is rejected.
	Saturate bool
}

// Bounded is the outcome of an addition within bounds.
type Bounded[N any] struct {
	Addition
	// Value is the value afterwards, and Applied what was added to get there.
	Value, Applied N
	// Rejected means that the result was out of bounds. The Addition must not be made.
	Rejected bool
}

// AddWithin is Add within bounds. It fails with ErrNotInteger or ErrAppliedOverflow.
func AddWithin(o *object.Object, delta int64, b Bounds[int64]) (Bounded[int64], error) {
	_, before, err := Add(o, 0)
	if err != nil {
		return Bounded[int64]{}, err
	}
	sum := amount{small: before}.plus(amount{small: delta}).saturated()
	_, fits := addInt(before, delta)
	after := min(max(sum, b.Lower), b.Upper)
	if (!fits || after != sum) && !b.Saturate {
		return Bounded[int64]{Value: before, Rejected: true}, nil
	}
	applied := after - before
	if (applied < 0) != (after < before) {
		return Bounded[int64]{}, ErrAppliedOverflow
	}
	return Bounded[int64]{Addition: Addition{ones, amount{small: applied}}, Value: after, Applied: applied}, nil
}

// MaxFloat returns the greatest finite long double.
func MaxFloat() *big.Float {
	x := new(big.Float).SetPrec(mantissaBits).SetUint64(1<<mantissaBits - 1)
	return x.SetMantExp(x, maxExponent-mantissaBits)
}

// AddFloatWithin is AddFloat within bounds, for a finite delta. The outcome has numbers as Redis prints them. It fails
// with ErrNotFloat, ErrInfinite or ErrAppliedInfinite.
func AddFloatWithin(o *object.Object, delta *big.Float, b Bounds[*big.Float]) (Bounded[[]byte], error) {
	t := numberOf(o)
	before, exact, ok := t.float()
	switch {
	case !ok:
		return Bounded[[]byte]{}, ErrNotFloat
	case before.IsInf():
		return Bounded[[]byte]{}, ErrInfinite
	}
	sum := longDouble(new(big.Float).Add(before, delta))
	after := sum
	switch {
	case sum.Cmp(b.Upper) > 0:
		after = b.Upper
	case sum.Cmp(b.Lower) < 0:
		after = b.Lower
	}
	if after != sum && !b.Saturate {
		return Bounded[[]byte]{Value: formatUnits(unitsOf(before)), Applied: []byte("0"), Rejected: true}, nil
	}
	applied := longDouble(new(big.Float).Sub(after, before))
	if applied.IsInf() {
		return Bounded[[]byte]{}, ErrAppliedInfinite
	}
	total := unitsOf(after)
	return Bounded[[]byte]{
		Addition: Addition{units, total.minus(exact)},
		Value:    formatUnits(total), Applied: formatUnits(unitsOf(applied)),
	}, nil
}

// longDouble turns x into an infinity when it is beyond the range of a long double, and returns it.
func longDouble(x *big.Float) *big.Float {
	if x.MantExp(nil) > maxExponent {
		x.SetInf(x.Signbit())
	}
	return x
}
