package keyspace

import (
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/engine/object"
)

// Scope says which slots an operation on many keys looks at.
type Scope uint8

const (
	// Whole is every slot of the cluster, each as its coordinator sees it.
	Whole Scope = iota
	// Own is the slots whose first primary is this node.
	Own
	// OneSlot is a single slot.
	OneSlot
)

// ScanRequest asks for a step of an iteration over keys.
type ScanRequest struct {
	DB uint8
	// Cursor is 0 to begin, then the Next of the step before.
	Cursor uint64
	// Count is about how many keys to look at, at least 1.
	Count int
	// Match is a glob pattern that returned keys match; empty matches all.
	Match string
	// Kind is the type that returned keys have; object.None takes all.
	Kind  object.Kind
	Scope Scope
	// Slot is the slot of scope OneSlot.
	Slot object.Slot
	// Expired asks for keys of any type, also those that have expired or that only some replicas have.
	Expired bool
	// Quorum is completed by the node's own.
	Quorum quorum.Choice
}

// ScanResult is a step of an iteration. A key that exists from the first step to the last is returned at least once.
type ScanResult struct {
	Keys []string
	// Next is the cursor to go on with; 0 when the iteration is complete. It is below 2⁵³.
	Next uint64
}

// A client's cursor is below 2⁵³, for some clients keep it as a floating-point number. So it has only the highest bits of the
// position, above a mark:
//
//	slot (14) position (24) mark (15)
//
// Nodes of the first versions gave the whole place, in 62 bits. The mark tells theirs from others, but for one of 2²⁴.
// Such a node takes a marked cursor for an earlier place, and gives keys again.
const (
	cursorBits = 53
	markBits   = 15
	cursorMark = 0x52c9
	// untoldBits are those of a place that a client's cursor lacks.
	untoldBits = 24
	// rounding is how far off a whole place is that was made a floating-point number, and a decimal one again.
	rounding = 1 << 10
)

// shownCursor is the client's cursor for a place.
func shownCursor(place uint64) uint64 { return place>>untoldBits<<markBits | cursorMark }

// placeShown is the place where an iteration goes on that a client gives a cursor for.
func placeShown(cursor uint64) uint64 {
	switch {
	case cursor >= 1<<cursorBits:
		return cursor - rounding
	case cursor&(1<<markBits-1) == cursorMark:
		return cursor >> markBits << untoldBits
	default:
		return cursor
	}
}
