package record

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// The expiry index is storage.IndexTree. A key with a deadline, of its own or on a field, has exactly one entry there:
// a time (8 bytes, big-endian), the database and the name. The time is the earliest deadline or before it. Sessions and
// locks extend their deadline with every use, so their entry moves only when its time comes.

// Due returns the earliest deadline of an object and its fields, or object.NoDeadline.
func Due(o *object.Object) int64 { return earlier(o.Deadline(), kind.NextFieldDeadline(o)) }

func earlier(a, b int64) int64 {
	if a == object.NoDeadline || (b != object.NoDeadline && b < a) {
		return b
	}
	return a
}

// AppendIndexKey appends the key of an entry of the expiry index.
func AppendIndexKey(b []byte, due int64, key object.Key) []byte {
	return append(append(binary.BigEndian.AppendUint64(b, uint64(due)), key.DB), key.Name...)
}

// SplitIndexKey is the inverse of AppendIndexKey.
func SplitIndexKey(s string) (due int64, key object.Key) {
	return int64(binary.BigEndian.Uint64([]byte(s[:8]))), object.Key{DB: s[8], Name: s[9:]}
}

// nextListed returns the time of a key's entry, which is listed, after a write that leaves the earliest deadline due.
func nextListed(listed, due, keepAfter int64) int64 {
	if listed != object.NoDeadline && keepAfter < listed && listed < due {
		return listed
	}
	return due
}

// relist moves a key's entry to another time. With object.NoDeadline it has none.
func (w *Writer) relist(key object.Key, from, to int64) {
	w.batch.EditTree(0, storage.IndexTree)
	if from != object.NoDeadline {
		w.buf = AppendIndexKey(w.buf[:0], from, key)
		w.batch.Delete(mem.AsString(w.buf))
	}
	if to != object.NoDeadline {
		w.buf = AppendIndexKey(w.buf[:0], to, key)
		w.batch.Set(mem.AsString(w.buf), nil)
	}
}
