package replication

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// With rdbcompression lz4 or zstd, Valkey 9.2 writes a frame of that format after an envelope: the magic string, a
// version, the codec, and two bytes that say nothing about the frame.
const (
	gzipMagic     = "\x1f\x8b"
	envelopeMagic = "VCS"
	envelopeLZ4   = envelopeMagic + "\x01\x01"
	envelopeZstd  = envelopeMagic + "\x01\x02"
	envelopeBytes = 7
)

// decompressed reads a file that may be compressed with gzip, by Valkey, or both.
func decompressed(file io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReader(file)
	if begins(in, gzipMagic) {
		z, err := gzip.NewReader(in)
		if err != nil {
			return nil, err
		}
		in = bufio.NewReader(wholeFrame{z})
	}
	if !begins(in, envelopeMagic) {
		return in, nil
	}
	envelope := make([]byte, envelopeBytes)
	if _, err := io.ReadFull(in, envelope); err != nil {
		return nil, err
	}
	switch {
	case bytes.HasPrefix(envelope, []byte(envelopeLZ4)):
		return bufio.NewReader(wholeFrame{lz4.NewReader(in)}), nil
	case bytes.HasPrefix(envelope, []byte(envelopeZstd)):
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1)) // it then has no goroutine to stop
		if err != nil {
			return nil, err
		}
		return bufio.NewReader(wholeFrame{z}), nil
	}
	return nil, fmt.Errorf("%w: it has the unknown compression %q", ErrFormat, envelope)
}

func begins(in *bufio.Reader, magic string) bool {
	head, _ := in.Peek(len(magic)) // an error comes again with the next read
	return string(head) == magic
}

// errTruncatedFrame is not io.ErrUnexpectedEOF: that is tolerated at the end of an append-only file.
var errTruncatedFrame = errors.New("the compressed file is truncated")

// wholeFrame reads from a decompressor, and fails if its input ends early.
type wholeFrame struct{ z io.Reader }

func (f wholeFrame) Read(b []byte) (int, error) {
	n, err := f.z.Read(b)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errTruncatedFrame
	}
	return n, err
}
