package txn

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// What follows is for the store's own bodies.

// Adopt gives a key an object with rows of a generation that nobody else has.
func (access *Access) Adopt(key object.Key, k *batch.Key) {
	access.out.Merged = append(access.out.Merged, Merged{Key: key, Object: k.Object, Rows: k})
}

// MoveDue has the row of a deadline written again that a key has in place of its own. It reports false, and does nothing, when the key has no such row.
func (access *Access) MoveDue(key object.Key, deadline int64) bool {
	o, b := access.Raw(key), access.source.Batch(key)
	if b == nil || o == nil || row.DueIn(b.Of(key).Record.Row()) != deadline {
		return false
	}
	access.addMerged(key, o)
	return true
}

// inRows reports whether an object has cells in rows.
func inRows(o *object.Object) bool { return o != nil && o.Outline != nil }
