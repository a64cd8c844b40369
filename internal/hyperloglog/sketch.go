package hyperloglog

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// New returns a serialized empty sketch.
func New() []byte { return new(sketch).text() }

// Add returns a copy of the serialized sketch with elements added. changed counts the elements that raised a register;
// if it is 0, out is an equivalent sketch.
func Add(text []byte, elements [][]byte) (out []byte, changed int, err error) {
	if err := check(text); err != nil {
		return nil, 0, err
	}
	if text[encodingAt] == dense {
		out, changed = addDense(text, elements)
		return out, changed, nil
	}
	var s sketch
	if err := s.merge(text); err != nil {
		return nil, 0, err
	}
	for _, e := range elements {
		if s.raise(locate(e)) {
			changed++
		}
	}
	return s.text(), changed, nil
}

func addDense(text []byte, elements [][]byte) (out []byte, changed int) {
	out = slices.Clone(text)
	packed := out[headerSize:]
	for _, e := range elements {
		if i, rank := locate(e); getPacked(packed, i) < rank {
			setPacked(packed, i, rank)
			changed++
		}
	}
	if changed > 0 {
		out[outdatedAt] |= outdated
	}
	return out, changed
}

// Join returns the union of serialized sketches. It is dense if any of them is.
func Join(texts ...[]byte) ([]byte, error) {
	var s sketch
	for _, text := range texts {
		if err := s.merge(text); err != nil {
			return nil, err
		}
	}
	return s.text(), nil
}

// Dense converts a serialized sketch to the dense encoding.
func Dense(text []byte) ([]byte, error) {
	s := sketch{}
	err := s.merge(text)
	s.dense = true
	return s.text(), err
}

// Ranks returns the registers of a serialized sketch.
func Ranks(text []byte) ([]uint8, error) {
	var s sketch
	err := s.merge(text)
	return s.registers[:], err
}

// Count estimates the cardinality of the union of serialized sketches.
func Count(texts ...[]byte) (int64, error) {
	var s sketch
	for _, text := range texts {
		if err := s.merge(text); err != nil {
			return 0, err
		}
	}
	return s.count(), nil
}

// Runs formats a sparse sketch as PFDEBUG DECODE does: zero runs as z: or Z: with their length, others as v: with rank
// and length.
func Runs(text []byte) string {
	var b []byte
	for r := range runs(text[headerSize:]) {
		switch {
		case r.rank > 0:
			b = append(b, "v:"+strconv.Itoa(int(r.rank))+","...)
		case r.length <= shortRun:
			b = append(b, "z:"...)
		default:
			b = append(b, "Z:"...)
		}
		b = append(strconv.AppendInt(b, int64(r.length), 10), ' ')
	}
	return string(b[:max(0, len(b)-1)])
}

// count is Ertl's improved raw estimator, which needs no correction for small or large numbers (his algorithm 6).
func (s *sketch) count() int64 {
	const m = float64(Registers)
	var histogram [64]int
	for _, rank := range s.registers {
		histogram[rank]++
	}
	z := m * tau((m-float64(histogram[maxRank]))/m)
	for rank := maxRank - 1; rank >= 1; rank-- {
		z += float64(histogram[rank])
		z *= 0.5
	}
	z += float64(m * sigma(float64(histogram[0])/m)) // rounded before it is added, on every machine
	const alpha = 0.5 / math.Ln2
	return int64(math.Round(alpha * m * m / z))
}

// sigma and tau compute the series of Ertl's equations 13 and 22, iterating until they converge.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	z, y := x, 1.0
	for before := math.NaN(); before != z; {
		x *= x
		before = z
		z += float64(x * y)
		y += y
	}
	return z
}

func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	z, y := 1-x, 1.0
	for before := math.NaN(); before != z; {
		x = math.Sqrt(x)
		before = z
		y *= 0.5
		z -= float64((1 - x) * (1 - x) * y)
	}
	return z / 3
}

// Check is a self-test: it counts sets of known size, and returns an error if an estimate is off by more than five
// standard errors of 1.04/√16384.
func Check() error {
	const total, step = 1 << 18, 1 << 12
	text := New()
	for n := 0; n < total; {
		var more [][]byte
		for range step {
			more = append(more, binary.LittleEndian.AppendUint64(nil, uint64(n)))
			n++
		}
		var err error
		text, _, err = Add(text, more)
		if err != nil {
			return err
		}
		got, err := Count(text)
		if err != nil {
			return err
		}
		if off := math.Abs(float64(got)/float64(n) - 1); off > 5*1.04/128 {
			return fmt.Errorf("%d elements are counted as %d", n, got)
		}
	}
	return nil
}
