package kind

import (
	"encoding/binary"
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
		for i := range hllRegisters / 8 {
			r := s.registers[8*i:]
			binary.LittleEndian.PutUint64(r, maxBytes(binary.LittleEndian.Uint64(r), eightRegisters(text, i)))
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

func (h *hllHistogram) readDense(text []byte) {
	var lanes [8][64]uint32 // neighbors often have the same rank, and increments of one counter wait for each other
	for b := text[hllHeaderSize-2:]; len(b) >= 8; b = b[6:] {
		x := binary.LittleEndian.Uint64(b)
		lanes[0][x>>16&63]++
		lanes[1][x>>22&63]++
		lanes[2][x>>28&63]++
		lanes[3][x>>34&63]++
		lanes[4][x>>40&63]++
		lanes[5][x>>46&63]++
		lanes[6][x>>52&63]++
		lanes[7][x>>58]++
	}
	for i := range lanes {
		for rank, n := range &lanes[i] {
			h[rank] += int(n)
		}
	}
}

func (h *hllHistogram) read(text []byte) error {
	if err := hllCheck(text); err != nil {
		return err
	}
	if text[encodingAt] == hllDense {
		h.readDense(text)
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
	text := hllHeader(hllDense, denseSize+2)
	for r := s.registers[:]; len(r) >= 8; r = r[8:] {
		x := binary.LittleEndian.Uint64(r)
		x = x&0x003f003f003f003f | x&0x3f003f003f003f00>>2
		x = x&0x00000fff00000fff | x&0x0fff00000fff0000>>4
		text = binary.LittleEndian.AppendUint64(text, x&0xffffff|x>>32<<24)[:len(text)+6]
	}
	return text
}

func hllHeader(encoding byte, size int) []byte {
	b := make([]byte, hllHeaderSize, size)
	copy(b, hllMagic)
	b[encodingAt], b[outdatedAt] = encoding, hllOutdated
	return b
}

// eightRegisters returns the i-th group of registers of a dense sketch, one in each byte.
func eightRegisters(text []byte, i int) uint64 {
	x := binary.LittleEndian.Uint64(text[hllHeaderSize+6*i-2:]) >> 16
	x = x&0xffffff | x>>24<<32
	x = x&0x00000fff00000fff | x<<4&0x0fff00000fff0000
	return x&0x003f003f003f003f | x<<2&0x3f003f003f003f00
}

// maxBytes returns the greater of each pair of bytes, which are below 128.
func maxBytes(a, b uint64) uint64 {
	const high = 0x8080808080808080
	notLess := ((a | high) - b) & high
	return b ^ (a^b)&(notLess-notLess>>7)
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
