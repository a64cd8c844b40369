package disk

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// readBytes is how much of a segment is read at a time.
const readBytes = 64 << 10

// segmentReader parses a segment.
type segmentReader struct {
	file    io.ReaderAt
	size    int64
	salt    uint64
	offset  int64         // of the next frame
	stream  *bufio.Reader // positioned at offset until next finds no frame
	payload []byte        // of the last frame
}

// newSegmentReader checks the header of a segment. Segments are created atomically, so a bad header means damage.
func newSegmentReader(file io.ReaderAt, size int64, number uint64) (*segmentReader, error) {
	r := &segmentReader{file: file, size: size, offset: segmentHeaderBytes}
	r.stream = bufio.NewReaderSize(io.NewSectionReader(file, 0, size), int(min(size, readBytes)))
	header := make([]byte, segmentHeaderBytes)
	if _, err := io.ReadFull(r.stream, header); err != nil {
		return nil, asBroken(err)
	}
	r.salt = binary.LittleEndian.Uint64(header[8:])
	if !bytes.Equal(header, segmentHeader(number, r.salt)) {
		return nil, fmt.Errorf("%w: damaged header", ErrBroken)
	}
	return r, nil
}

// peek returns the header of the next frame, if it is valid.
func (r *segmentReader) peek() (h frameHeader, ok bool, err error) {
	if r.size-r.offset < frameHeaderBytes {
		return h, false, nil
	}
	b, err := r.stream.Peek(frameHeaderBytes)
	h, ok = parseFrameHeader(b, r.salt)
	return h, ok, err
}

// next reads a frame into r.payload. It returns false unless there is an intact frame that starts at the position.
func (r *segmentReader) next(start Position) (bool, error) {
	h, ok, err := r.peek()
	if !ok || h.start != start || h.length > uint64(r.size-r.offset-frameHeaderBytes) {
		return false, err
	}
	_, _ = r.stream.Discard(frameHeaderBytes) // peek has buffered them
	r.payload = slices.Grow(r.payload[:0], int(h.length))[:h.length]
	if _, err := io.ReadFull(r.stream, r.payload); err != nil || checksum(r.payload) != h.checksum {
		return false, err
	}
	r.offset += frameHeaderBytes + int64(h.length)
	return true, nil
}

// maxSynced returns the highest synced position in the frames that next has not returned. It finds their headers by the
// salt, so it works across damage.
func (r *segmentReader) maxSynced() (synced Position, err error) {
	salt := binary.LittleEndian.AppendUint64(nil, r.salt)
	buf := make([]byte, min(r.size-r.offset, readBytes+frameHeaderBytes))
	for at := r.offset; at < r.size; at += readBytes {
		window := buf[:min(r.size-at, int64(len(buf)))]
		if n, err := r.file.ReadAt(window, at); n < len(window) {
			return 0, err
		}
		for i := bytes.Index(window, salt); i >= 0; i = bytes.Index(window, salt) {
			if h, ok := parseFrameHeader(window[i:], r.salt); ok {
				synced = max(synced, h.synced)
			}
			window = window[i+1:]
		}
	}
	return synced, nil
}
