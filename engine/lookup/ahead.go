package lookup

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/kind"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// CellsAhead are cells that are about to be looked up. Finding one among many is a chain of waits for memory.
// All are named first and sought together, so that their waits overlap. The zero value is ready, for one goroutine at a
// time.
type CellsAhead struct {
	sought []cache.Sought
	names  []byte
}

// longestAhead is how long the name of a cell may be that is sought ahead. What costs with a longer one is its bytes.
const longestAhead = 128

// Add names a cell.
func (a *CellsAhead) Add(g row.Generation, name object.CellName) {
	if len(name) > longestAhead {
		return
	}
	size := row.GenerationBytes + len(name)
	if cap(a.names)-len(a.names) < size {
		a.names = make([]byte, 0, max(size, 2*cap(a.names)))
	}
	at := len(a.names)
	a.names = a.names[:at+size]
	a.sought = append(a.sought, cache.Sought{Key: g.CacheKey(a.names[at:at], name)})
}

// AddElement names a member or field of a collection of some type.
func (a *CellsAhead) AddElement(g row.Generation, of object.Kind, element []byte) {
	if len(element) <= longestAhead {
		var room row.CacheKeyRoom
		a.Add(g, kind.ElementNameIn(room[:0], of, element))
	}
}

// Approach has the processor's cache get what the hot cache has of the cells. The result is valid until Clear.
func (a *CellsAhead) Approach(in *cache.Cache) []cache.Sought {
	if len(a.sought) > 0 {
		in.GetAll(a.sought)
	}
	return a.sought
}

// Clear forgets the cells.
func (a *CellsAhead) Clear() {
	clear(a.sought)
	a.sought, a.names = a.sought[:0], a.names[:0]
}
