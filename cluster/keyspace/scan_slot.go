package keyspace

import (
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// SlotOfCursor returns the slot in which a scan continues.
func SlotOfCursor(cursor uint64) object.Slot { return peers.PositionOf(fromClientCursor(cursor)).Slot }

// CursorOfSlot returns the cursor of a scan that starts at a slot.
func CursorOfSlot(slot object.Slot) uint64 {
	return toClientCursor(peers.CursorAt(engine.Cursor{Slot: slot}))
}
