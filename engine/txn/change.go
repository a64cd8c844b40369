package txn

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Change is one key that a task changed. It holds only immutable bytes, so it may be retained.
type Change struct {
	Key object.Key
	// Delta is the encoded delta of an edit. It is nil for a merge, and for an object with few cells, which is sent
	// whole.
	Delta []byte
	// Patched means that the delta is a patch of parts of a string.
	Patched bool
	// Standalone means that the change has no delta and cannot be sent. The store was standalone, so a joining node
	// gets the change by bootstrap.
	Standalone bool

	record  cache.Record // the key's record after the batch, which may include later changes
	whole   []byte       // the object's encoding, if record lacks it and there is no delta
	pending *batch.Key   // set until the batch is committed
	edited  bool         // an edit rather than a merge
}

// Resolve fills in the change once its batch is committed. An object that was small or deleted after this change may
// have cells in rows, or a string in blocks, by the end of the batch. There is no delta then, so the change keeps the
// whole encoding; all of that object stems from this batch.
func (c *Change) Resolve() {
	p := c.pending
	if c.edited && !c.Standalone && c.Delta == nil && (p.Object.Outline != nil || lookup.IsShort(p.Record)) {
		c.whole = p.Whole()
	}
	c.record, c.pending = p.Record, nil
}

// NewChange returns a change whose result is the object o. delta may be nil.
func NewChange(key object.Key, o *object.Object, delta []byte) Change {
	return Change{Key: key, Delta: delta, record: cache.NewRecord(key, o.Context.Digest(), row.Append(nil, 0, o))}
}

// Encoding returns the encoding of the whole object after the change. It reports false if the object has cells in rows
// or a string in blocks, and the change is a merge or has a delta. Use Store.Whole then.
func (c *Change) Encoding() (encoding []byte, ok bool) {
	if c.whole != nil {
		return c.whole, true
	}
	return encodingOf(c.record)
}

// Object decodes the object after the change, which is empty for a forgotten key. Its cells in rows must not be read.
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

// Bind ties the change to its key's state in the batch, until Resolve.
func (c *Change) Bind(k *batch.Key) { c.pending = k }

// NoObject is the encoding of the empty object.
var NoObject = object.Append(nil, &object.Object{})

// encodingOf returns the encoding of a record's object, or false if it has cells in rows or a string in blocks.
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
