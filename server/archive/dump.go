package archive

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/cluster/backup"
	"github.com/kindredkv/kindred/engine/object"
)

// Dump is a key of a logical backup. Its record has the deadline in 8 bytes, and then the payload.
type Dump struct {
	Key object.Key
	// Deadline is in Unix milliseconds, 0 for none.
	Deadline int64
	// Payload is the reply of DUMP.
	Payload []byte
}

const deadlineBytes = 8

// AddDump adds a key to a logical backup. Such a backup has no buckets.
func (w *Writer) AddDump(d Dump) error {
	w.keys++
	r := backup.Record{Key: d.Key, Size: deadlineBytes + len(d.Payload)}
	w.records = binary.BigEndian.AppendUint64(r.AppendHead(w.records), uint64(d.Deadline))
	w.records = append(w.records, d.Payload...)
	return w.full()
}

// DumpOf decodes a record of a logical backup. The payload shares memory with the record.
func DumpOf(r backup.Record) (Dump, error) {
	if len(r.Object) < deadlineBytes {
		return Dump{}, backup.ErrMalformed
	}
	return Dump{r.Key, int64(binary.BigEndian.Uint64(r.Object)), r.Object[deadlineBytes:]}, nil
}
