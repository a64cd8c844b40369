package merkle

import "github.com/kindredkv/kindred/engine/object"

// Place is a place among the keys of all slots, where a scan goes on: the first position of a slot that it has not passed.
type Place struct {
	Slot object.Slot
	At   Position
}
