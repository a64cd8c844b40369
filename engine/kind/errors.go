package kind

import "errors"

// Errors of increments. They leave the value unchanged.
var (
	// ErrNotInteger means that the visible value is not a 64-bit integer as Redis writes it.
	ErrNotInteger = errors.New("value is not an integer or out of range")
	// ErrNotFloat means that the visible value is not a number.
	ErrNotFloat = errors.New("value is not a valid float")
	// ErrOverflow means that the sum would not fit 64 bits.
	ErrOverflow = errors.New("increment or decrement would overflow")
	// ErrNotFinite means that the sum would not be a number.
	ErrNotFinite = errors.New("increment would produce NaN or Infinity")
)
