package kind

import (
	"bytes"
	"math/big"
	"slices"
)

// decimals is the number of decimal places that Redis prints for a long double.
const decimals = 17

// unitsPerOne is 10^decimals: fractions are counted in units of 10⁻¹⁷.
var unitsPerOne, floatUnitsPerOne = big.NewInt(1e17), big.NewFloat(1e17)

// unitsOf returns the decimal that Redis prints for a finite x, in units.
func unitsOf(x *big.Float) amount {
	exact := new(big.Float).SetPrec(x.Prec()+floatUnitsPerOne.Prec()).Mul(x, floatUnitsPerOne)
	switch wholeBits := exact.MantExp(nil); {
	case wholeBits > 0:
		exact.SetPrec(uint(wholeBits)) // rounds to the nearest integer, and a tie to even
	case wholeBits == 0:
		return amount{small: int64(x.Sign())} // half a unit is not a binary fraction, so there is no tie
	}
	units, _ := exact.Int(nil)
	return amountOf(units)
}

// floatOfUnits returns what ParseFloat reads from formatUnits.
func floatOfUnits(a amount) (x *big.Float, ok bool) {
	x = new(big.Float).SetPrec(mantissaBits).Quo(new(big.Float).SetInt(a.big()), floatUnitsPerOne)
	return x, x.MantExp(nil) <= maxExponent
}

// formatUnits prints a decimal without trailing zeros, and without a point when it is whole.
func formatUnits(a amount) []byte {
	text := a.big().Append(make([]byte, 0, 32), 10)
	for sign := bytes.IndexByte(text, '-') + 1; len(text)-sign <= decimals; {
		text = slices.Insert(text, sign, '0')
	}
	text = slices.Insert(text, len(text)-decimals, '.')
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
}
