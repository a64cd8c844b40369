package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
)

// source reads a file in blocks and checksums the bytes consumed. While keeps is set, it also appends them to kept.
type source struct {
	r     io.Reader
	block []byte
	at    int   // bytes of block consumed
	begun int64 // bytes before block
	sum   uint64
	sums  int // bytes of block included in sum

	keeps bool
	kept  []byte
	err   error // the first
}

const (
	blockBytes = 64 << 10
	// maxPrealloc bounds the memory allocated for a string before its bytes are read.
	maxPrealloc = 1 << 20
)

func newSource(r io.Reader) *source { return &source{r: r, block: make([]byte, 0, blockBytes)} }

// offset returns the number of bytes consumed.
func (s *source) offset() int64 { return s.begun + int64(s.at) }

func (s *source) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

// summed returns the checksum of the bytes consumed.
func (s *source) summed() uint64 {
	s.sum = ^crc64.Update(^s.sum, jones, s.block[s.sums:s.at])
	s.sums = s.at
	return s.sum
}

// fill reads the next block when this one is used up.
func (s *source) fill() bool {
	if s.err != nil {
		return false
	}
	if s.at < len(s.block) {
		return true
	}
	s.summed()
	s.begun += int64(s.at)
	n, err := 0, error(nil)
	for n == 0 && err == nil {
		n, err = s.r.Read(s.block[:cap(s.block)])
	}
	s.block, s.at, s.sums = s.block[:n], 0, 0
	if n == 0 {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		s.fail(err)
	}
	return n > 0
}

func (s *source) byte() byte {
	if !s.fill() {
		return 0
	}
	b := s.block[s.at]
	s.at++
	if s.keeps {
		s.kept = append(s.kept, b)
	}
	return b
}

// pass consumes n bytes. It passes them to into, if not nil, and appends them to kept if keeps is set.
func (s *source) pass(n uint64, into func([]byte)) {
	for n > 0 && s.fill() {
		part := s.block[s.at:]
		if uint64(len(part)) > n {
			part = part[:n]
		}
		s.at += len(part)
		n -= uint64(len(part))
		if s.keeps {
			s.kept = append(s.kept, part...)
		}
		if into != nil {
			into(part)
		}
	}
}

// take returns n bytes. It never allocates much more than the input holds.
func (s *source) take(n uint64) []byte {
	out := make([]byte, 0, min(n, maxPrealloc))
	s.pass(n, func(part []byte) { out = append(out, part...) })
	return out
}

// length reads a length, or the code of a special string encoding.
func (s *source) length() (n uint64, isSpecial bool) {
	first := s.byte()
	switch {
	case first&special == special:
		return uint64(first &^ special), true
	case first&special == medium:
		return uint64(first&^special)<<8 | uint64(s.byte()), false
	case first == long:
		for range 4 {
			n = n<<8 | uint64(s.byte())
		}
	case first == huge:
		for range 8 {
			n = n<<8 | uint64(s.byte())
		}
	case first < medium:
		return uint64(first), false
	default:
		s.fail(ErrFormat)
	}
	return n, false
}

// number reads a length-encoded number.
func (s *source) number() uint64 {
	n, isSpecial := s.length()
	if isSpecial {
		s.fail(ErrFormat)
	}
	return n
}

// stringHead reads the header of a string: how many bytes follow, and how many they stand for.
func (s *source) stringHead() (stored, size uint64, compressed bool) {
	n, isSpecial := s.length()
	switch {
	case !isSpecial:
		return n, n, false
	case n <= int32Text:
		return 1 << n, 1 << n, false
	case n == lzfText:
		return s.number(), s.number(), true
	}
	s.fail(ErrFormat)
	return 0, 0, false
}

// skipString skips a string and returns its decompressed size.
func (s *source) skipString() uint64 {
	stored, size, _ := s.stringHead()
	s.pass(stored, nil)
	return size
}

// maxText bounds names and other strings that are not values.
const maxText = 512 << 20

// string reads a string that is not a value.
func (s *source) string() []byte {
	n, isSpecial := s.length()
	switch {
	case s.err != nil:
		return nil
	case !isSpecial:
		return s.take(n)
	case n <= int32Text:
		b := s.take(1 << n)
		if len(b) < 1<<n {
			return nil
		}
		return number(littleEndian(b))
	}
	d := decoder{budget: maxText}
	if n != lzfText {
		s.fail(ErrFormat)
		return nil
	}
	packed, size := s.number(), s.number()
	d.b = appendLength(appendLength(nil, packed), size)
	d.b = append(d.b, s.take(packed)...)
	out := d.compressed()
	if d.failed {
		s.fail(ErrFormat)
	}
	return out
}

// listpack reads a string that holds a listpack, and returns the elements.
func (s *source) listpack() [][]byte {
	d := decoder{b: appendString(nil, s.string())}
	elements := d.listpack()
	if d.failed {
		s.fail(ErrFormat)
	}
	return elements
}

// keeper returns a function that appends the next of some strings to kept, as if it were read, and returns its size.
func (s *source) keeper(strings [][]byte) func() uint64 {
	return func() uint64 {
		next := strings[0]
		s.kept, strings = appendString(s.kept, next), strings[1:]
		return uint64(len(next))
	}
}

func (s *source) milliseconds() int64 {
	b := s.take(8)
	if len(b) < 8 {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b))
}
