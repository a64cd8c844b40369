package transport

import (
	"encoding/binary"
	"io"
	"sync/atomic"
)

// readBuffer is the size of the read buffer, and of the largest frame including its length.
const readBuffer = 64 << 10

// frameReader cuts a byte stream into frames. One goroutine uses it:
//
//	for { err := fill(); for { body, err := next() … } }
type frameReader struct {
	src  io.Reader
	buf  []byte
	r, w int // buf[r:w] is unread
	// received is set whenever bytes arrive. bytes counts them.
	received *atomic.Bool
	bytes    *atomic.Uint64
}

func newFrameReader(src io.Reader, received *atomic.Bool, bytes *atomic.Uint64) *frameReader {
	return &frameReader{src: src, buf: make([]byte, readBuffer), received: received, bytes: bytes}
}

// next returns the body of the next complete frame in the buffer, or nil. The body is valid until the next fill.
func (f *frameReader) next() ([]byte, error) {
	have := f.w - f.r
	if have < lengthSize {
		return nil, nil
	}
	n := int(binary.LittleEndian.Uint32(f.buf[f.r:]))
	if n < 1 || n > readBuffer-lengthSize {
		return nil, errFrameLength
	}
	if have < lengthSize+n {
		return nil, nil
	}
	body := f.buf[f.r+lengthSize : f.r+lengthSize+n : f.r+lengthSize+n]
	f.r += lengthSize + n
	return body, nil
}

// fill reads once. It is called when next has returned nil.
func (f *frameReader) fill() error {
	if f.r > 0 {
		// At most a partial frame remains, and usually nothing.
		f.w = copy(f.buf, f.buf[f.r:f.w])
		f.r = 0
	}
	n, err := f.read(f.buf[f.w:])
	f.w += n
	if n > 0 {
		return nil // the next read repeats the error, if any
	}
	return err
}

func (f *frameReader) read(p []byte) (int, error) {
	n, err := f.src.Read(p)
	if n > 0 {
		f.received.Store(true)
		f.bytes.Add(uint64(n))
	} else if err == nil {
		return 0, io.ErrNoProgress
	}
	return n, err
}

const (
	// slabSize is the size of the slabs that small payloads are copied into. A retained payload retains its slab.
	slabSize = 4 << 10
	// slabbed is the largest payload that shares a slab.
	slabbed = slabSize / 4
)

// slab gives small payloads memory of their own with few allocations.
type slab struct{ free []byte }

// copy returns a copy of p that is never reused.
func (s *slab) copy(p []byte) []byte {
	n := len(p)
	if n == 0 {
		return nil
	}
	if n > slabbed {
		return append(make([]byte, 0, n), p...)
	}
	if n > len(s.free) {
		s.free = make([]byte, slabSize)
	}
	out := s.free[:n:n]
	s.free = s.free[n:]
	copy(out, p)
	return out
}
