package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/wire"
)

// Entries is a sorted map to write to: a tree, or the selected tree of a batch. It copies keys and values.
type Entries interface {
	Set(key string, value []byte)
	Delete(key string)
}

func appendSet(b []byte, key string, value []byte) []byte {
	b = mem.AppendString(binary.AppendUvarint(append(b, opSet), uint64(len(key))), key)
	return mem.Append(binary.AppendUvarint(b, uint64(len(value))), value)
}

func appendDelete(b []byte, key string) []byte { return wire.AppendBytes(append(b, opDelete), key) }

func applyEntries(to Entries, entries []byte) bool {
	r := wire.NewReader(entries)
	for r.Len() > 0 {
		applyEntry(to, &r)
	}
	return !r.Failed()
}

func applyEntry(to Entries, r *wire.Reader) {
	switch op, key := r.Byte(), mem.AsString(r.Bytes()); op {
	case opSet:
		to.Set(key, r.Bytes())
	case opDelete:
		to.Delete(key)
	default:
		r.Fail()
	}
}
