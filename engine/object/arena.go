package object

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/internal/mem"
)

// Arena is where the objects of a batch or a view live, with their cells and versions, for as long as that does. Names
// and payloads are never in it. A nil arena is the heap.
type Arena struct {
	rooms    mem.Arena[Room]
	outlines mem.Arena[OutlineRoom]
	objects  mem.Arena[Object]
	cells    mem.Arena[Cell]
	versions mem.Arena[causal.Version]
}

// Room is room for one object. What does not fit into it is in the arena, too.
func (a *Arena) Room() *Room {
	room := a.rooms.New()
	room.arena = a
	return room
}

// OutlineRoom is Room for an object with cells in rows.
func (a *Arena) OutlineRoom() *OutlineRoom { return a.outlines.New() }

// Clear ends the life of the objects.
func (a *Arena) Clear() {
	a.rooms.Clear()
	a.outlines.Clear()
	a.objects.Clear()
	a.cells.Clear()
	a.versions.Clear()
}

func (a *Arena) newObject() *Object {
	if a == nil {
		return &Object{}
	}
	return a.objects.New()
}

// forCells is an empty slice with room for n.
func (a *Arena) forCells(n int) []Cell {
	if a == nil {
		return make([]Cell, 0, n)
	}
	return a.cells.Take(n)[:0]
}

// forVersions is an empty slice with room for n.
func (a *Arena) forVersions(n int) []causal.Version {
	if a == nil {
		return make([]causal.Version, 0, n)
	}
	return a.versions.Take(n)[:0]
}
