package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/btree"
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
	if c := readChange(r); !r.Failed() {
		c.applyTo(to)
	}
}

// change is one operation on an entry. It starts as an opSet or opDelete. Once a tree has applied it, it is
// marked with its effect, so that recovery can count the entries of a leaf without reading it.
type change struct {
	op    byte
	key   string
	value []byte
}

func readChange(r *wire.Reader) (c change) {
	switch c.op, c.key = r.Byte(), mem.AsString(r.Bytes()); c.op {
	case opSet, opAdded, opReplaced:
		c.value = r.Bytes()
	case opDelete, opRemoved:
	default:
		r.Fail()
	}
	return c
}

func (c change) applyTo(to Entries) {
	if unmarked(c.op) == opSet {
		to.Set(c.key, c.value)
	} else {
		to.Delete(c.key)
	}
}

// added returns the effect on the number of entries, or false if the change is not marked.
func (c change) added() (n int64, known bool) {
	switch c.op {
	case opAdded:
		return 1, true
	case opRemoved:
		return -1, true
	}
	return 0, c.op == opReplaced
}

func unmarked(op byte) byte {
	if op == opDelete || op == opRemoved {
		return opDelete
	}
	return opSet
}

// mark marks the operation that a tree has just applied.
func mark(op *byte, t *btree.Tree) {
	switch sets := unmarked(*op) == opSet; {
	case sets && t.Resized():
		*op = opAdded
	case sets:
		*op = opReplaced
	case t.Resized():
		*op = opRemoved
	default:
		*op = opDelete
	}
}

// applyAndMark is applyEntries for changes that are yet to be logged.
func applyAndMark(t *btree.Tree, entries []byte) bool {
	r := wire.NewReader(entries)
	for r.Len() > 0 {
		op := &entries[len(entries)-r.Len()]
		applyEntry(t, &r)
		mark(op, t)
	}
	return !r.Failed()
}

func unmarkAll(entries []byte) {
	for r := wire.NewReader(entries); r.Len() > 0; readChange(&r) {
		op := &entries[len(entries)-r.Len()]
		*op = unmarked(*op)
	}
}
