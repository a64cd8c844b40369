package hyperloglog

import (
	"errors"
)

// Errors for invalid serialized sketches.
var (
	// ErrNotSketch means that the value is not a sketch.
	ErrNotSketch = errors.New("not a HyperLogLog")
	// ErrCorrupt means that the value has a valid header but invalid contents.
	ErrCorrupt = errors.New("corrupted HyperLogLog")
)

const (
	magic      = "HYLL"
	headerSize = 16
	encodingAt = 4
	outdatedAt = 15   // the last byte of the count
	outdated   = 0x80 // flag: the cached count is stale

	dense  = 0
	sparse = 1

	denseSize = headerSize + Registers*6/8
	// sparseMax is the maximum size of the sparse encoding, Redis's default for hll-sparse-max-bytes. sparseRank is the
	// maximum rank that it can hold.
	sparseMax  = 3000
	sparseRank = 32

	shortRun, rankRun = 1 << 6, 1 << 2 // maximum lengths of one-byte runs of zeros and of other ranks
)

// sketch is a decoded sketch.
type sketch struct {
	registers [Registers]uint8
	dense     bool
}

// check validates a serialized sketch's header and, if it is dense, its length.
func check(text []byte) error {
	switch {
	case len(text) < headerSize, string(text[:len(magic)]) != magic, text[encodingAt] > sparse:
		return ErrNotSketch
	case text[encodingAt] == dense && len(text) != denseSize:
		return ErrNotSketch
	default:
		return nil
	}
}

// Is reports whether text is a valid sketch.
func Is(text []byte) bool { return Validate(text) == nil }

// Validate returns ErrNotSketch or ErrCorrupt if text is not a valid sketch.
func Validate(text []byte) error {
	if err := check(text); err != nil || text[encodingAt] == dense {
		return err
	}
	return new(sketch).merge(text)
}

// IsDense reports whether a valid serialized sketch is dense.
func IsDense(text []byte) bool { return text[encodingAt] == dense }

// merge merges a serialized sketch into s. After an error, s may be partially updated.
func (s *sketch) merge(text []byte) error {
	if err := check(text); err != nil {
		return err
	}
	if text[encodingAt] == dense {
		s.dense = true
		packed := text[headerSize:]
		for i := range s.registers {
			s.raise(i, getPacked(packed, i))
		}
		return nil
	}
	at := 0
	for run := range runs(text[headerSize:]) {
		if run.length == 0 || run.length > Registers-at {
			return ErrCorrupt
		}
		if run.rank > 0 {
			for i := range run.length {
				s.raise(at+i, run.rank)
			}
		}
		at += run.length
	}
	if at != Registers {
		return ErrCorrupt
	}
	return nil
}

func (s *sketch) raise(i int, rank uint8) bool {
	if s.registers[i] >= rank {
		return false
	}
	s.registers[i] = rank
	return true
}

// run is a run of equal registers in the sparse encoding.
type run struct {
	rank   uint8
	length int // 0 if the input is truncated
}

func runs(b []byte) func(func(run) bool) {
	return func(yield func(run) bool) {
		for len(b) > 0 {
			r, size := run{0, int(b[0]&0x3f) + 1}, 1
			switch {
			case b[0]&0x80 != 0:
				r = run{b[0]>>2&0x1f + 1, int(b[0]&3) + 1}
			case b[0]&0x40 != 0 && len(b) < 2:
				r.length = 0
			case b[0]&0x40 != 0:
				r.length, size = int(b[0]&0x3f)<<8+int(b[1])+1, 2
			}
			if !yield(r) {
				return
			}
			b = b[size:]
		}
	}
}

// text serializes the sketch: sparse if possible, unless it was already dense.
func (s *sketch) text() []byte {
	if !s.dense {
		if text, ok := s.sparse(); ok {
			return text
		}
	}
	text := header(dense, denseSize)
	text = text[:denseSize]
	for i, rank := range s.registers {
		setPacked(text[headerSize:], i, rank)
	}
	return text
}

func header(encoding byte, size int) []byte {
	b := make([]byte, headerSize, size)
	copy(b, magic)
	b[encodingAt], b[outdatedAt] = encoding, outdated
	return b
}

func (s *sketch) sparse() (text []byte, ok bool) {
	b := header(sparse, 64)
	for i := 0; i < Registers; {
		rank, length := s.registers[i], 1
		for i+length < Registers && s.registers[i+length] == rank && (rank == 0 || length < rankRun) {
			length++
		}
		i += length
		switch n := length - 1; {
		case rank > sparseRank:
			return nil, false
		case rank > 0:
			b = append(b, 0x80|(rank-1)<<2|byte(n))
		case length <= shortRun:
			b = append(b, byte(n))
		default:
			b = append(b, 0x40|byte(n>>8), byte(n)) // 14 bits suffice for all registers
		}
		if len(b) > sparseMax {
			return nil, false
		}
	}
	return b, true
}

// getPacked returns register i of the dense encoding, given without its header: 6 bits that may span two bytes.
func getPacked(b []byte, i int) uint8 {
	bit := 6 * i
	at, shift := bit/8, bit%8
	word := uint(b[at])
	if at+1 < len(b) {
		word |= uint(b[at+1]) << 8
	}
	return uint8(word >> shift & 0x3f)
}

func setPacked(b []byte, i int, rank uint8) {
	bit := 6 * i
	at, shift := bit/8, bit%8
	b[at] = b[at]&^(0x3f<<shift) | rank<<shift
	if shift > 2 {
		b[at+1] = b[at+1]&^(0x3f>>(8-shift)) | rank>>(8-shift)
	}
}
