package object

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mem"
)

// Arena allocates the objects that one txn function reads and creates. A nil arena allocates on the heap.
type Arena struct {
	rooms    mem.Arena[Room]
	outlines mem.Arena[OutlineRoom]
	objects  mem.Arena[Object]
	cells    mem.Arena[Cell]
	bytes    mem.Arena[byte]
	versions mem.Arena[causal.Version]
	entries  mem.Arena[causal.Entry]
}

// Arena returns the arena of the object's outline, or nil if it has none.
func (o *Object) Arena() *Arena {
	if o.Outline == nil {
		return nil
	}
	return o.Outline.Arena
}

// Room allocates space for one object. Parts that do not fit are also allocated in the arena.
func (a *Arena) Room() *Room {
	if a == nil {
		return &Room{}
	}
	room := a.rooms.New()
	room.arena = a
	return room
}

// OutlineRoom is Room for an object with a tree.
func (a *Arena) OutlineRoom() *OutlineRoom { return a.outlines.New() }

// Clear frees all objects.
func (a *Arena) Clear() {
	a.rooms.Clear()
	a.outlines.Clear()
	a.objects.Clear()
	a.cells.Clear()
	a.versions.Clear()
	a.entries.Clear()
	a.bytes.Clear()
}

func (a *Arena) newObject() *Object {
	if a == nil {
		return &Object{}
	}
	return a.objects.New()
}

// Cells returns an empty slice with capacity n.
func (a *Arena) Cells(n int) []Cell {
	if a == nil {
		return make([]Cell, 0, n)
	}
	return a.cells.Take(n)[:0]
}

// Versions returns an empty slice with capacity n.
func (a *Arena) Versions(n int) []causal.Version {
	if a == nil {
		return make([]causal.Version, 0, n)
	}
	return a.versions.Take(n)[:0]
}

// context returns an empty context with capacity n: buf, if that suffices.
func (a *Arena) context(buf causal.Context, n int) causal.Context {
	switch {
	case n <= cap(buf):
		return buf[:0]
	case a == nil:
		return make(causal.Context, 0, n)
	}
	return a.entries.Take(n)[:0]
}

// Bytes returns an empty slice with capacity n.
func (a *Arena) Bytes(n int) []byte {
	if a == nil {
		return make([]byte, 0, n)
	}
	return a.bytes.Take(n)[:0]
}
