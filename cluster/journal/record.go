package journal

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Record is the changes of one command or transaction.
type Record struct {
	// Time is later than that of every record that it builds on.
	Time    causal.Time
	Kind    Kind
	Changes []Change
}

// Kind says where a record comes from.
type Kind uint8

const (
	// Written is a write that this cluster has acknowledged.
	Written Kind = iota
	// Received is a write of another region or, in a replica journal, of another node.
	Received
	// Omitted stands for a write whose outcome is unknown. It has no changes: only the stores can tell.
	Omitted
)

// Change is the change of one key.
type Change struct {
	Key      object.Key
	Form     Form
	Encoding []byte
}

// Form says what a Change encodes.
type Form uint8

const (
	// Whole is an object.
	Whole Form = iota
	// Delta is a delta.
	Delta
	// ContextOnly is the context of an object that is too large to send unless the receiver lacks it.
	ContextOnly
)

// Context returns the context of the object, or the one that the delta builds on.
func (c *Change) Context() causal.Context { return object.ContextOf(c.Encoding) }

// newest returns the time of the change's latest dot.
func (c *Change) newest() causal.Time {
	if c.Form != Delta {
		return c.Context().Newest()
	}
	d, err := object.DecodeDelta(c.Encoding)
	if err != nil {
		return 0
	}
	return d.Dot.Time
}

// Size is about the length of the record's encoding.
func (r *Record) Size() int {
	size := 10
	for i := range r.Changes {
		size += 5 + len(r.Changes[i].Key.Name) + len(r.Changes[i].Encoding)
	}
	return size
}

func sizeOf(records []Record) (size int) {
	for i := range records {
		size += records[i].Size()
	}
	return size
}

// ErrMalformed means that bytes are not a sequence of records.
var ErrMalformed = errors.New("malformed journal record")

// Append appends the encoding of records, which backups store too:
//
//	record = time:8 kind:1 count:uvarint change…
//	change = db:1 name:bytes form:1 encoding:bytes
func Append(b []byte, records ...Record) []byte {
	b = slices.Grow(b, sizeOf(records))
	for _, r := range records {
		b = append(binary.BigEndian.AppendUint64(b, uint64(r.Time)), byte(r.Kind))
		b = binary.AppendUvarint(b, uint64(len(r.Changes)))
		for _, c := range r.Changes {
			b = wire.AppendBytes(append(wire.AppendKey(b, c.Key), byte(c.Form)), c.Encoding)
		}
	}
	return b
}

// Decode is the inverse of Append. The changes share memory with b.
func Decode(b []byte) (records []Record, err error) {
	r := wire.NewReader(b)
	const usualRecord = 128
	records = slices.Grow(records, min(len(b)/usualRecord, 4<<10))
	changes := make([]Change, 0, cap(records))
	for r.Len() > 0 && !r.Failed() {
		record := read(&r, changes)
		changes, record.Changes = record.Changes[len(record.Changes):], slices.Clip(record.Changes)
		records = append(records, record)
	}
	return records, r.Err(ErrMalformed)
}

// read decodes a record. Its changes are appended to the empty slice room.
func read(r *wire.Reader, room []Change) Record {
	record := Record{Time: causal.Time(r.Uint64()), Kind: Kind(r.Byte())}
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		c := Change{Key: r.Key(), Form: Form(r.Byte()), Encoding: r.Bytes()}
		if c.Form > ContextOnly {
			r.Fail()
		}
		room = append(room, c)
		record.Changes = room
	}
	if record.Kind > Omitted {
		r.Fail()
	}
	return record
}
