package kind

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// A HyperLogLog estimates the number of distinct elements in about 12 KB, following Flajolet, Fusy, Gandouet and
// Meunier, "HyperLogLog: the analysis of a near-optimal cardinality estimation algorithm" (2007), with the estimator
// from Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017).
//
// A sketch has 16,384 registers. An element's hash selects a register and gives it a rank, which measures how rare the
// hash is; each register holds the maximum rank of its elements. The sketch of a union is therefore the register-wise
// maximum, which is commutative and idempotent.
//
// The hash, registers, estimator and serialization are those of Redis, so either can read the other's sketches and gets
// the same count. A serialized sketch, called text here, is a 16-byte header followed by the registers in one of two
// encodings:
//
//	"HYLL" encoding (1) zeros (3) count (8, little endian)
//	dense, 0:  6 bits per register, starting at the lowest bit of the first byte
//	sparse, 1: runs of equal registers
//	  00nnnnnn           n+1 registers of 0
//	  01nnnnnn nnnnnnnn  n+1 registers of 0
//	  1vvvvvnn           n+1 registers of v+1
//
// The header's count is a cache. Kindred marks it as stale and never reads it. The same registers may be split
// into runs differently than in Redis, whose runs depend on the order of updates.

// NewHLL returns a serialized empty sketch.
func NewHLL() []byte { return hllRun{0, hllRegisters}.append(hllHeader(hllSparse, hllHeaderSize+2)) }

// fewElements is the number of elements up to which a sparse sketch is changed without decoding it.
const fewElements = 8

// HLLAdd returns the serialized sketch with elements added, and how many of them raised a register. It does not modify
// text, but may return it.
func HLLAdd(text []byte, elements [][]byte) (out []byte, changed int, err error) {
	if err := hllCheck(text); err != nil {
		return nil, 0, err
	}
	if text[encodingAt] == hllDense {
		out, changed = addDense(text, elements)
		return out, changed, nil
	}
	if out, changed, ok := addSparse(text, elements); ok {
		return out, changed, nil
	}
	return addDecoded(text, elements)
}

func addDecoded(text []byte, elements [][]byte) (out []byte, changed int, err error) {
	var s hllSketch
	if err := s.merge(text); err != nil {
		return nil, 0, err
	}
	for _, e := range elements {
		if s.raise(hllLocate(e)) {
			changed++
		}
	}
	return s.text(), changed, nil
}

// addSparse reports false for many elements, and unless the result is a valid sparse sketch.
func addSparse(text []byte, elements [][]byte) (out []byte, changed int, ok bool) {
	if len(elements) == 0 || len(elements) > fewElements {
		return nil, 0, false
	}
	for _, e := range elements {
		i, rank := hllLocate(e)
		raised, ok := raiseSparse(text, i, rank)
		if !ok {
			return nil, 0, false
		}
		if raised != nil {
			text, changed = raised, changed+1
		}
	}
	return text, changed, true
}

func addDense(text []byte, elements [][]byte) (out []byte, changed int) {
	for _, e := range elements {
		if i, rank := hllLocate(e); getRegister(text[hllHeaderSize:], i) < rank {
			if changed++; changed == 1 {
				text = slices.Clone(text)
				text[outdatedAt] |= hllOutdated
			}
			setRegister(text[hllHeaderSize:], i, rank)
		}
	}
	return text, changed
}

// HLLJoin returns the union of serialized sketches. It is dense if any of them is.
func HLLJoin(texts ...[]byte) ([]byte, error) {
	var s hllSketch
	for _, text := range texts {
		if err := s.merge(text); err != nil {
			return nil, err
		}
	}
	return s.text(), nil
}

// DenseHLL converts a serialized sketch to the dense encoding.
func DenseHLL(text []byte) ([]byte, error) {
	s := hllSketch{}
	err := s.merge(text)
	s.dense = true
	return s.text(), err
}

// HLLRanks returns the registers of a serialized sketch.
func HLLRanks(text []byte) ([]uint8, error) {
	var s hllSketch
	err := s.merge(text)
	return s.registers[:], err
}

// HLLCount estimates the cardinality of the union of serialized sketches.
func HLLCount(texts ...[]byte) (int64, error) {
	var h hllHistogram
	if len(texts) == 0 {
		return 0, nil
	}
	if len(texts) == 1 {
		if err := h.read(texts[0]); err != nil {
			return 0, err
		}
		return h.count(), nil
	}
	s := hllSketch{dense: true}
	for _, text := range texts {
		if err := s.merge(text); err != nil {
			return 0, err
		}
	}
	h.readDense(s.text())
	return h.count(), nil
}

// HLLRuns formats a sparse sketch as PFDEBUG DECODE does: zero runs as z: or Z: with their length, others as v: with
// rank and length.
func HLLRuns(text []byte) string {
	var b []byte
	for r := range hllRuns(text[hllHeaderSize:]) {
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
func (h *hllHistogram) count() int64 {
	const m = float64(hllRegisters)
	z := m * tau(float64((m-float64(h[maxRank]))/m)) // the outer conversion prevents a fused multiply-add
	for rank := maxRank - 1; rank >= 1; rank-- {
		z += float64(h[rank])
		z *= 0.5
	}
	z += float64(m * sigma(float64(h[0])/m)) // rounded before it is added, on every machine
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

// CheckHLL is a self-test: it counts sets of known size, and returns an error if an estimate is off by more than five
// standard errors of 1.04/√16384.
func CheckHLL() error {
	const total, step = 1 << 18, 1 << 12
	text := NewHLL()
	for n := 0; n < total; {
		var more [][]byte
		for range step {
			more = append(more, binary.LittleEndian.AppendUint64(nil, uint64(n)))
			n++
		}
		var err error
		text, _, err = HLLAdd(text, more)
		if err != nil {
			return err
		}
		got, err := HLLCount(text)
		if err != nil {
			return err
		}
		if off := math.Abs(float64(got)/float64(n) - 1); off > 5*1.04/128 {
			return fmt.Errorf("%d elements are counted as %d", n, got)
		}
	}
	return nil
}
