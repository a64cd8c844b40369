package antientropy

import (
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// storeView adapts a store to View.
type storeView struct{ *engine.Store }

// Leaves visits the records of each bucket of the range.
func (v storeView) Leaves(r Range, from Position, visit func(Leaf) bool) error {
	set := &engine.SlotSet{}
	set.Add(r.Slot)
	stopped := false
	return r.each(func(start, end Position) error {
		if stopped || end <= from {
			return nil
		}
		begin := engine.Cursor{Slot: r.Slot, At: max(start, from).position()}
		return v.Scan(set, begin, func(p engine.Cursor, key object.Key, o *object.Object) bool {
			at := startOf(p.Slot) | Position(p.At)
			if at >= end {
				return false
			}
			stopped = !visit(Leaf{Position: at, Key: key, Digest: o.Context.Digest()})
			return !stopped
		})
	})
}
