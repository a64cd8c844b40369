package rdb

import (
	"bufio"
	"encoding/binary"
	"hash/crc64"
	"io"
	"strconv"
	"time"
)

// What stands before a type in a file.
const (
	opAux          = 0xfa
	opMilliseconds = 0xfc
	opDatabase     = 0xfe
	opEnd          = 0xff
)

// File writes an RDB file, as Redis loads it when it starts. The version that it names is that of the oldest encodings: a Redis reads the file when it
// knows the encodings of all values in it, as with payloads.
type File struct {
	w        *bufio.Writer
	sum      uint64
	database int // that of the last key; -1 before the first
	buf      []byte
	err      error
}

// NewFile begins a file.
func NewFile(w io.Writer, now time.Time) *File { return newFile(w, now, "REDIS0009") }

// NewSnapshot begins a file for a replica. It names the version of Redis 7: an older redis-server refuses it and goes on, where an encoding that
// it does not know would end it.
func NewSnapshot(w io.Writer, now time.Time) *File { return newFile(w, now, "REDIS0010") }

// NewSnapshot begins a file for a replica of the dialect. Valkey reads its own types only behind its own magic.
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

// Libraries adds the codes of libraries of functions. They come before all keys.
func (f *File) Libraries(codes []string) {
	payload := EncodeLibraries(codes)
	f.write(payload[:len(payload)-footer])
}

// Add adds a key of a database. at is the Unix millisecond at which it expires; 0: it does not. The error is that of writing so far.
func (f *File) Add(database int, key string, at int64, v *Value) error {
	return f.AddPayload(database, []byte(key), at, Encode(v))
}

// AddPayload is Add of a value that Encode has written.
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
