package txn

import (
	"github.com/kindredkv/kindred/engine/batch"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Methods for the store's own txn functions.

// Adopt gives a key an object whose generation of rows no other object references.
func (access *Access) Adopt(key object.Key, k *batch.Key) {
	access.out.Merged = append(access.out.Merged, Merged{Key: key, Object: k.Object, Rows: k})
}

// MoveExpiryRow rewrites a key that is indexed under an earlier deadline than its own, which moves its row in the
// expiry index. It reports false and does nothing if the key is not indexed that way under deadline.
func (access *Access) MoveExpiryRow(key object.Key, deadline int64) bool {
	o, b := access.Raw(key), access.source.Batch(key)
	if b == nil || o == nil || row.DueIn(b.Of(key).Record.Row()) != deadline {
		return false
	}
	access.addMerged(key, o)
	return true
}

// inRows reports whether an object has cells in rows.
func inRows(o *object.Object) bool { return o != nil && o.Outline != nil }
