package merkle

import "github.com/kindredkv/kindred/engine/object"

// Cursor is where a scan resumes: a slot, and its first position that has not been visited.
type Cursor struct {
	Slot object.Slot
	At   Position
}
