package backup

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// ErrMalformed says that bytes are not records.
var ErrMalformed = errors.New("malformed records of a backup")

// Form says what a record has of an object.
type Form byte

// The forms. Their numbers are part of the format.
const (
	// Whole has all of it.
	Whole Form = iota
	// Large has its context alone: the object is to be asked for in parts.
	Large
	// First, More and Last have parts of a collection, as kind.Part makes them.
	First
	More
	Last
	// Rest goes on with the encoding of the record before, which is longer than its record.
	Rest
)

// Record is an object, or a part of one.
type Record struct {
	Form Form
	Key  object.Key
	// Size is the length of the encoding. Object may have the beginning of it only, and records of the form Rest have the rest.
	Size   int
	Object []byte
}

// Append appends a record: form, database, name and object with their lengths, and the size.
func (r *Record) Append(b []byte) []byte { return append(r.appendHead(b, len(r.Object)), r.Object...) }

// AppendHead appends what is before the object in a record that has all of it.
func (r *Record) AppendHead(b []byte) []byte { return r.appendHead(b, r.Size) }

func (r *Record) appendHead(b []byte, here int) []byte {
	b = wire.AppendKey(append(b, byte(r.Form)), r.Key)
	b = binary.AppendUvarint(b, uint64(r.Size))
	return binary.AppendUvarint(b, uint64(here))
}

// Next reads the record at the front of b, and returns what is behind it. The object shares memory with b.
func Next(b []byte) (r Record, rest []byte, err error) {
	in := wire.NewReader(b)
	r = Record{Form: Form(in.Byte()), Key: in.Key(), Size: int(in.UvarintMax(1 << 40)), Object: in.Bytes()}
	if in.Failed() || r.Form > Rest || len(r.Object) > r.Size {
		return Record{}, nil, ErrMalformed
	}
	return r, in.Rest(), nil
}
