package kind

import (
	"errors"
)

// Errors for invalid serialized sketches.
var (
	// ErrNotHLL means that the value is not a sketch.
	ErrNotHLL = errors.New("not a HyperLogLog")
	// ErrCorruptHLL means that the value has a valid header but invalid contents.
	ErrCorruptHLL = errors.New("corrupted HyperLogLog")
)

const (
	hllMagic      = "HYLL"
	hllHeaderSize = 16
	encodingAt    = 4
	outdatedAt    = 15   // the last byte of the count
	hllOutdated   = 0x80 // flag: the cached count is stale

	hllDense  = 0
	hllSparse = 1

	denseSize = hllHeaderSize + hllRegisters*6/8
	// sparseMax is the maximum size of the sparse encoding, Redis's default for hll-sparse-max-bytes. sparseRank is the
	// maximum rank that it can hold.
	sparseMax  = 3000
	sparseRank = 32

	shortRun, rankRun = 1 << 6, 1 << 2 // maximum lengths of one-byte runs of zeros and of other ranks
)

// hllSketch is a decoded sketch.
type hllSketch struct {
	registers [hllRegisters]uint8
	dense     bool
}

// hllCheck validates a serialized sketch's header and, if it is dense, its length.
func hllCheck(text []byte) error {
	switch {
	case len(text) < hllHeaderSize, string(text[:len(hllMagic)]) != hllMagic, text[encodingAt] > hllSparse:
		return ErrNotHLL
	case text[encodingAt] == hllDense && len(text) != denseSize:
		return ErrNotHLL
	default:
		return nil
	}
}

// IsHLL reports whether text is a valid sketch.
func IsHLL(text []byte) bool { return ValidateHLL(text) == nil }

// ValidateHLL returns ErrNotHLL or ErrCorruptHLL if text is not a valid sketch.
func ValidateHLL(text []byte) error {
	if err := hllCheck(text); err != nil || text[encodingAt] == hllDense {
		return err
	}
	return new(hllHistogram).read(text)
}

// IsDenseHLL reports whether a valid serialized sketch is dense.
func IsDenseHLL(text []byte) bool { return text[encodingAt] == hllDense }

// merge merges a serialized sketch into s. After an error, s may be partially updated.
func (s *hllSketch) merge(text []byte) error {
	if err := hllCheck(text); err != nil {
		return err
	}
	if text[encodingAt] == hllDense {
		s.dense = true
		for b, r := text[hllHeaderSize:], s.registers[:]; len(b) >= 3; b, r = b[3:], r[4:] {
			w, x, y, z := fourRegisters(b)
			r[0], r[1], r[2], r[3] = max(r[0], w), max(r[1], x), max(r[2], y), max(r[3], z)
		}
		return nil
	}
	at := 0
	for run := range hllRuns(text[hllHeaderSize:]) {
		if run.length > hllRegisters-at {
			return ErrCorruptHLL
		}
		if run.rank > 0 {
			for i := range run.length {
				s.raise(at+i, run.rank)
			}
		}
		at += run.length
	}
	if at != hllRegisters {
		return ErrCorruptHLL
	}
	return nil
}

func (s *hllSketch) raise(i int, rank uint8) bool {
	if s.registers[i] >= rank {
		return false
	}
	s.registers[i] = rank
	return true
}

// hllHistogram counts the registers of each rank.
type hllHistogram [64]int

func (h *hllHistogram) read(text []byte) error {
	if err := hllCheck(text); err != nil {
		return err
	}
	if text[encodingAt] == hllDense {
		for b := text[hllHeaderSize:]; len(b) >= 3; b = b[3:] {
			w, x, y, z := fourRegisters(b)
			h[w]++
			h[x]++
			h[y]++
			h[z]++
		}
		return nil
	}
	total := 0
	for run := range hllRuns(text[hllHeaderSize:]) {
		h[run.rank] += run.length
		total += run.length
	}
	if total != hllRegisters {
		return ErrCorruptHLL
	}
	return nil
}

// text serializes the sketch: sparse if possible, unless it was already dense.
func (s *hllSketch) text() []byte {
	if !s.dense {
		if text, ok := s.sparse(); ok {
			return text
		}
	}
	text := hllHeader(hllDense, denseSize)
	for r := s.registers[:]; len(r) >= 4; r = r[4:] {
		text = append(text, r[0]|r[1]<<6, r[1]>>2|r[2]<<4, r[2]>>4|r[3]<<2)
	}
	return text
}

func hllHeader(encoding byte, size int) []byte {
	b := make([]byte, hllHeaderSize, size)
	copy(b, hllMagic)
	b[encodingAt], b[outdatedAt] = encoding, hllOutdated
	return b
}

// fourRegisters unpacks the first three bytes of b.
func fourRegisters(b []byte) (w, x, y, z uint8) {
	return b[0] & 0x3f, (b[0]>>6 | b[1]<<2) & 0x3f, (b[1]>>4 | b[2]<<4) & 0x3f, b[2] >> 2
}

// getRegister returns register i of the dense encoding, given without its header: 6 bits that may span two bytes.
func getRegister(b []byte, i int) uint8 {
	bit := 6 * i
	at, shift := bit/8, bit%8
	word := uint(b[at])
	if at+1 < len(b) {
		word |= uint(b[at+1]) << 8
	}
	return uint8(word >> shift & 0x3f)
}

func setRegister(b []byte, i int, rank uint8) {
	bit := 6 * i
	at, shift := bit/8, bit%8
	b[at] = b[at]&^(0x3f<<shift) | rank<<shift
	if shift > 2 {
		b[at+1] = b[at+1]&^(0x3f>>(8-shift)) | rank>>(8-shift)
	}
}
