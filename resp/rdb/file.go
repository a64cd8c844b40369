package rdb

import (
	"bufio"
	"encoding/binary"
	"hash/crc64"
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
		f.sum = ^crc64.Update(^f.sum, jones, b)
		_, f.err = f.w.Write(b)
	}
}

// Libraries adds the source code of function libraries. They must precede all keys.
func (f *File) Libraries(codes []string) {
	payload := EncodeLibraries(codes)
	f.write(payload[:len(payload)-footer])
}

// Add adds a key. at is its expiry time in Unix milliseconds, or 0. It returns the first write error so far.
func (f *File) Add(database int, key string, at int64, v *Value) error {
	return f.AddPayload(database, []byte(key), at, Encode(v))
}

// AddPayload is Add for a value that is already encoded.
func (f *File) AddPayload(database int, key []byte, at int64, payload []byte) error {
	b := f.buf[:0]
	if database != f.database {
		b, f.database = appendLength(append(b, opDatabase), database), database
	}
	if at != 0 {
		b = binary.LittleEndian.AppendUint64(append(b, opMilliseconds), uint64(at))
	}
	b = appendString(append(b, payload[0]), key)
	f.write(b)
	f.write(payload[1 : len(payload)-footer])
	f.buf = b
	return f.err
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
