package row

import (
	"encoding/binary"
	"unsafe"

	"github.com/kindredkv/kindred/engine/object"
)

// Caches and filters know cells in rows under keys of their own, which no client's key is: a database that does not
// exist, and for a name the generation and the cell's. A generation is never used again, so what is cached of a cleared
// generation is not found any more, and goes when the cache has need of the room.

// CellDB is the database of those keys.
const CellDB = 0xff

// CacheKeyRoom holds the key of the commonest cells, for it to take no allocation.
type CacheKeyRoom [96]byte

// CacheKey is the key of a cell, valid as long as buf.
func (g Generation) CacheKey(buf []byte, name object.CellName) object.Key {
	buf = append(binary.BigEndian.AppendUint64(buf, uint64(g.At)), name...)
	return object.Key{DB: CellDB, Name: unsafe.String(&buf[0], len(buf))}
}

// Cacheable reports whether commands name a cell. Others are come to by walks, which do not ask the cache.
func Cacheable(name object.CellName) bool { return !name.Local() && !name.Placed() }
