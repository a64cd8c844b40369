package keyspace

import (
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// SlotOfCursor is the slot in which an iteration goes on.
func SlotOfCursor(cursor uint64) object.Slot { return peers.PositionOf(placeShown(cursor)).Slot }

// CursorOfSlot is the cursor of an iteration that begins with a slot.
func CursorOfSlot(slot object.Slot) uint64 {
	return shownCursor(peers.CursorAt(engine.Place{Slot: slot}))
}
