package backup

import (
	"encoding/binary"
	"errors"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// ErrMalformed is returned for malformed records.
var ErrMalformed = errors.New("malformed records of a backup")

// Form is the portion of an object that a record contains.
type Form byte

// The forms. Their numbers are part of the format.
const (
	// Whole contains the entire object.
	Whole Form = iota
	// Large contains only the context. The object must be requested in parts.
	Large
	// First, More and Last contain parts of a collection, as made by kind.Part.
	First
	More
	Last
	// Rest continues an encoding that did not fit in the previous record.
	Rest
	// Range has bytes of a long string, which end at the offset Size. A restore sends it between First and Last. It
	// does not occur in backups.
	Range
)

// Record is an object, or a part of one.
type Record struct {
	Form Form
	Key  object.Key
	// Size is the length of the encoding. Object may hold only a prefix, which records of the form Rest continue.
	Size   int
	Object []byte
}

// Append encodes a record: its form, database, length-prefixed name, Size and length-prefixed object.
func (r *Record) Append(b []byte) []byte { return append(r.appendHead(b, len(r.Object)), r.Object...) }

// AppendHead encodes the header of a record that contains the entire encoding.
func (r *Record) AppendHead(b []byte) []byte { return r.appendHead(b, r.Size) }

func (r *Record) appendHead(b []byte, here int) []byte {
	b = wire.AppendKey(append(b, byte(r.Form)), r.Key)
	b = binary.AppendUvarint(b, uint64(r.Size))
	return binary.AppendUvarint(b, uint64(here))
}

// Next decodes the first record of b and returns the remainder. The object shares memory with b.
func Next(b []byte) (r Record, rest []byte, err error) {
	in := wire.NewReader(b)
	r = Record{Form: Form(in.Byte()), Key: in.Key(), Size: int(in.UvarintMax(1 << 40)), Object: in.Bytes()}
	if in.Failed() || r.Form > Range || len(r.Object) > r.Size {
		return Record{}, nil, ErrMalformed
	}
	return r, in.Rest(), nil
}
