package txn

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Change is one key that a task changed. It is made of bytes, which nobody changes any more, so it may be kept.
type Change struct {
	Key object.Key
	// Delta is the encoding of what an edit changed; nil for a merge, and for an object of few cells, which is sent whole.
	Delta []byte
	// Patched says that the delta tells what became of parts of a string.
	Patched bool
	// Sole says that the change cannot be sent, and need not be: the store was sole, so a store that joins is filled with it.
	Sole bool

	record  cache.Record // the key's after the batch, which may hold later changes too
	whole   []byte       // the encoding of the object, where record does not have it and there is no delta
	pending *batch.Key   // until the batch is committed
	edited  bool         // it is an edit, not a merge
}

// Settle ends the batch of the change. An object that was small after the change, or gone, may have cells in rows after the batch, or its
// string in blocks. Of that it keeps what the delta would be for: all of it is of this batch.
func (c *Change) Settle() {
	p := c.pending
	if c.edited && !c.Sole && c.Delta == nil && (p.Object.Outline != nil || lookup.IsShort(p.Record)) {
		c.whole = p.Whole()
	}
	c.record, c.pending = p.Record, nil
}

// NewChange returns the change that leaves a key as an object; the delta may be nil.
func NewChange(key object.Key, o *object.Object, delta []byte) Change {
	return Change{Key: key, Delta: delta, record: cache.NewRecord(key, o.Context.Digest(), row.Append(nil, 0, o))}
}

// Encoding is that of the whole object after the change. It reports false for one whose cells are in rows or whose text is in
// blocks, and of which there is a delta or that was merged: Store.Whole has it.
func (c *Change) Encoding() (encoding []byte, ok bool) {
	if c.whole != nil {
		return c.whole, true
	}
	return encodingOf(c.record)
}

// Object is the object after the change, decoded: the empty one for a key that was forgotten. Cells in rows are not to be
// read from it.
func (c *Change) Object() *object.Object {
	stored := c.record.Row()
	if len(stored) == 0 {
		return &object.Object{}
	}
	p, err := row.Split(stored)
	if err != nil {
		panic("txn: a change that cannot be decoded: " + err.Error())
	}
	o, err := row.Decode(stored, p.Epoch, nil)
	if err != nil {
		panic("txn: a change that cannot be decoded: " + err.Error())
	}
	return o
}

// Await says which key's state the change is of, until Settle.
func (c *Change) Await(k *batch.Key) { c.pending = k }

// NoObject is the encoding of the empty object.
var NoObject = object.Append(nil, &object.Object{})

// encodingOf is the encoding of the object of a record; false when its cells are in rows, or its text is in blocks.
func encodingOf(r cache.Record) (encoding []byte, ok bool) {
	stored := r.Row()
	if len(stored) == 0 {
		return NoObject, true
	}
	p, err := row.Split(stored)
	if err != nil {
		panic("txn: a record of a malformed row")
	}
	return p.Encoding, p.Outline == nil && p.Cut == 0
}
