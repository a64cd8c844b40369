package lookup

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// Cells that commands name are in the hot cache beside objects, by the same rule: see row.Generation.CacheKey.

// CellIn is a cell as a record of the hot cache has it, which may be nil. It is known not to be there when versions are
// none.
func CellIn(r cache.Record) (versions []causal.Version, known bool, err error) {
	if r == nil {
		return nil, false, nil
	}
	stored := r.Row()
	if len(stored) == 0 {
		return nil, true, nil
	}
	versions, err = object.DecodeVersions(stored)
	return versions, true, err
}

// CellRecord is what is cached of a cell. The row is encoded in room.
func CellRecord(key object.Key, versions []causal.Version, room *[]byte) cache.Record {
	if len(versions) == 0 {
		return Absent(key)
	}
	*room = object.AppendVersions((*room)[:0], versions)
	return cache.NewRecord(key, 0, *room)
}

// cell looks a cell up.
func (k *Keys) cell(g row.Generation, name object.CellName) ([]causal.Version, error) {
	var room row.CacheKeyRoom
	key := g.CacheKey(room[:0], name)
	if versions, known, err := CellIn(k.cache.Get(key)); known || err != nil {
		return versions, err
	}
	if !k.MayHave(key) {
		return nil, nil
	}
	part := k.part(g.Slot)
	seen := part.Offers.Committed()
	versions, err := k.disk.Cell(g, name)
	if err == nil && len(versions) > 0 {
		part.offer(key, CellRecord(key, versions, new([]byte)), seen)
	}
	return versions, err
}
