package rdb

import (
	"encoding/binary"
	"fmt"

	"github.com/RoaringBitmap/roaring/v2"
)

// A compressed bitmap of Redis 8.12 is its length in bytes, and a string with the offsets of its set bits in the
// portable 64-bit format of Roaring. It is read as the string on which the bitmap commands give the same replies.

// maxBitmapBytes is the longest bitmap that is read. Its offsets have 32 bits.
const maxBitmapBytes = 1 << 29

// parseBitmap decodes the offsets of a bitmap of at most maxBitmapBytes. The result shares memory with portable.
func parseBitmap(portable []byte, length uint64) (*roaring.Bitmap, error) {
	// The format counts the 32-bit bitmaps (8 bytes), and has the upper half of the offsets (4 bytes) before each.
	const head = 8 + 4
	offsets := roaring.New()
	switch {
	case len(portable) == 8 && binary.LittleEndian.Uint64(portable) == 0:
		return offsets, nil
	case len(portable) < head || binary.LittleEndian.Uint64(portable) != 1,
		binary.LittleEndian.Uint32(portable[8:]) != 0:
		return nil, fmt.Errorf("%w: a bitmap has an invalid header", ErrFormat)
	}
	n, err := offsets.FromUnsafeBytes(portable[head:])
	if err == nil {
		err = offsets.Validate()
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: a bitmap is damaged: %v", ErrFormat, err)
	case n != int64(len(portable)-head), !offsets.IsEmpty() && uint64(offsets.Maximum())/8 >= length:
		return nil, fmt.Errorf("%w: a bitmap is longer than it says", ErrFormat)
	}
	return offsets, nil
}

// bitmapBytes returns n bytes of a bitmap, from the byte at first on.
func bitmapBytes(offsets *roaring.Bitmap, first, n uint64) []byte {
	b, window := make([]byte, n), roaring.New()
	window.AddRange(8*first, 8*(first+n))
	window.And(offsets)
	for start, end := range window.Ranges() {
		setBits(b, uint64(start)-8*first, end-8*first)
	}
	return b
}

// setBits sets the bits from start up to end, which is excluded. Bit 0 is the highest of the first byte.
func setBits(b []byte, start, end uint64) {
	for start < end {
		n := min(8-start%8, end-start)
		b[start/8] |= byte(0xff) << (8 - n) >> (start % 8)
		start += n
	}
}

// bitmap reads the payload of a bitmap.
func (d *decoder) bitmap() *Value {
	length := d.number()
	if length > uint64(min(d.budget, maxBitmapBytes)) {
		d.budget = -1
		d.fail()
		return &Value{}
	}
	offsets, err := parseBitmap(d.string(), length)
	if err != nil {
		d.fail()
		return &Value{}
	}
	return &Value{Kind: String, Elements: [][]byte{bitmapBytes(offsets, 0, length)}}
}

// beginBitmap prepares to read a bitmap of a file as a string. It returns nil if it has skipped the key, or failed.
func (r *Reader) beginBitmap() *parts {
	s := r.s
	length := s.number()
	if length > maxBitmapBytes {
		s.skipString()
		r.noteSkipped(longBitmapName)
		return nil
	}
	offsets, err := parseBitmap(s.string(), length)
	if err != nil {
		s.fail(err)
		return nil
	}
	p := &parts{kind: typeString, left: length}
	p.text = func(n uint64) {
		if length <= wholeParts*r.partBytes {
			n = length
		}
		s.kept = append(s.kept, bitmapBytes(offsets, length-p.left, n)...)
	}
	return p
}
