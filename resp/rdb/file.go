package rdb

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"strconv"
	"time"
)

// Opcodes that precede a type in a file.
const (
	opAux          = 0xfa
	opMilliseconds = 0xfc
	opDatabase     = 0xfe
	opEnd          = 0xff
)

// File writes an RDB file that Redis can load at startup. It declares the version of the oldest encodings: as with
// payloads, a Redis can read the file if it knows the encodings of all its values.
type File struct {
	w        *bufio.Writer
	sum      uint64
	database int // that of the last key; -1 before the first
	buf      []byte
	err      error
}

// NewFile begins a file.
func NewFile(w io.Writer, now time.Time) *File { return newFile(w, now, "REDIS0009") }

// NewSnapshot begins a file for a replica. It declares the version of Redis 7, which an older server rejects cleanly,
// whereas an unknown encoding would make it exit.
func NewSnapshot(w io.Writer, now time.Time) *File { return newFile(w, now, "REDIS0010") }

// NewSnapshot begins a file for a replica of the dialect. Valkey reads its own types only in files with its magic.
func (d Dialect) NewSnapshot(w io.Writer, now time.Time) *File {
	if d == Valkey9 {
		return newFile(w, now, "VALKEY080")
	}
	return NewSnapshot(w, now)
}

func newFile(w io.Writer, now time.Time, head string) *File {
	f := &File{w: bufio.NewWriterSize(w, 1<<16), database: -1}
	f.write([]byte(head))
	f.buf = appendString(append(f.buf[:0], opAux), []byte("ctime"))
	f.write(appendString(f.buf, strconv.AppendInt(nil, now.Unix(), 10)))
	return f
}

func (f *File) write(b []byte) {
	if f.err == nil {
		f.sum = extendChecksum(f.sum, b)
		_, f.err = f.w.Write(b)
	}
}

// Libraries adds the source code of function libraries. They must precede all keys.
func (f *File) Libraries(codes []string) {
	payload := EncodeLibraries(codes)
	f.write(payload[:len(payload)-footer])
}

// Add adds a key. at is its expiry time in Unix milliseconds, or 0. It returns the first error so far.
func (f *File) Add(database int, key string, at int64, c *Contents) error {
	as := c.oldest()
	e := encoder{b: f.head(database, key, at, as.kind), emit: func(piece []byte) error {
		f.write(piece)
		return f.err
	}}
	f.err = cmp.Or(f.err, e.value(c, as))
	f.write(e.b)
	f.buf = e.b
	return f.err
}

// AddPayload is Add for a value that is already encoded.
func (f *File) AddPayload(database int, key string, at int64, p Pieces) error {
	f.buf = f.head(database, key, at, p.First[0])
	f.write(f.buf)
	p.First = p.First[1:]
	f.err = p.each(p.Size-1-footer, func(piece []byte) error {
		f.write(piece)
		return f.err
	})
	return f.err
}

// head returns what precedes a key's value.
func (f *File) head(database int, key string, at int64, kind byte) []byte {
	b := f.buf[:0]
	if database != f.database {
		b, f.database = appendLength(append(b, opDatabase), database), database
	}
	if at != 0 {
		b = appendMilliseconds(append(b, opMilliseconds), at)
	}
	return appendString(append(b, kind), key)
}

// End completes the file.
func (f *File) End() error {
	f.write([]byte{opEnd})
	f.write(binary.LittleEndian.AppendUint64(nil, f.sum))
	if f.err != nil {
		return f.err
	}
	return f.w.Flush()
}
