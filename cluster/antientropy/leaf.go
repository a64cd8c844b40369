package antientropy

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// Position is a key's position in storage order: its slot in the high bits, and its object.Position in the low bits.
type Position uint64

// endPosition is past every key.
const endPosition = Position(object.Slots) << object.PositionBits

func positionOf(key object.Key) Position {
	return startOf(key.Slot()) | Position(object.PositionOf(key))
}

// startOf returns the first position of a slot.
func startOf(slot object.Slot) Position { return Position(slot) << object.PositionBits }

func (p Position) slot() object.Slot { return object.Slot(p >> object.PositionBits) }

func (p Position) position() object.Position {
	return object.Position(p) & (1<<object.PositionBits - 1)
}

// Leaf is a replica's summary of a key: its position, its name and the digest of its context.
type Leaf struct {
	Position Position
	Key      object.Key
	Digest   causal.Digest
}

// compare orders leaves in storage order.
func (l *Leaf) compare(o *Leaf) int {
	return cmp.Or(cmp.Compare(l.Position, o.Position), cmp.Compare(l.Key.DB, o.Key.DB),
		cmp.Compare(l.Key.Name, o.Key.Name))
}

// Range is a bit set of buckets of one slot.
type Range struct {
	Slot    object.Slot
	Buckets uint16
}

func (r Range) has(p Position) bool {
	return p.slot() == r.Slot && r.Buckets&(1<<p.position().Bucket()) != 0
}

// Difference is a key whose contexts differ between two replicas. A digest of 0 means that the replica does not have
// the key.
type Difference struct {
	Key         object.Key
	Own, Theirs causal.Digest
}

// View is what a comparison reads of this node's store.
type View interface {
	// Tree is a copy of the slot's tree.
	Tree(object.Slot) object.MerkleTree
	// Leaves visits the keys of a range in order, starting at from, until visit returns false.
	Leaves(r Range, from Position, visit func(Leaf) bool) error
}
