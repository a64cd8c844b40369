package merkle

import "github.com/kindredkv/kindred/engine/object"

// Cursor is a place among the keys of all slots, where a scan goes on: the first position of a slot that it has not
// passed.
type Cursor struct {
	Slot object.Slot
	At   Position
}
