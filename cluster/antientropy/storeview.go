package antientropy

import (
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// storeView adapts a store to View.
type storeView struct{ *engine.Store }

// Leaves visits the records of each bucket of the range.
func (v storeView) Leaves(r Range, from Position, visit func(Leaf) bool) error {
	if from.slot() > r.Slot {
		return nil
	}
	begin := engine.Cursor{Slot: r.Slot, At: max(from, startOf(r.Slot)).position()}
	return v.ScanBuckets(r.Buckets, begin, func(p engine.Cursor, key object.Key, o *object.Object) bool {
		return visit(Leaf{Position: startOf(p.Slot) | Position(p.At), Key: key, Digest: o.Context.Digest()})
	})
}
