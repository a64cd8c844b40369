package replication

import (
	"maps"

	"github.com/zeebo/xxh3"

	"github.com/kindredkv/kindred/engine/changelog"
	"github.com/kindredkv/kindred/engine/object"
)

// Keys per generation. Small keys matter only until all stores have reported their latest write. A large key that is
// evicted is sent whole once more.
const (
	smallGeneration = 1 << 17
	largeGeneration = 1 << 20
)

// versions remembers which version of a key the replica holds: of large keys, and of those that changed lately.
type versions struct{ small, large generations }

// hashOf has the database in its lowest byte.
func hashOf(key object.Key) uint64 { return xxh3.HashString(key.Name)<<8 | uint64(key.DB) }

// forget drops the versions of a database.
func (v *versions) forget(db uint8) {
	for _, table := range [...]map[uint64]changelog.Version{v.small.young, v.large.young, v.small.old, v.large.old} {
		maps.DeleteFunc(table, func(h uint64, _ changelog.Version) bool { return uint8(h) == db })
	}
}

func (v *versions) get(key object.Key) (changelog.Version, bool) {
	h := hashOf(key)
	for _, table := range [...]map[uint64]changelog.Version{v.small.young, v.large.young, v.small.old, v.large.old} {
		if version, ok := table[h]; ok {
			return version, true
		}
	}
	return changelog.Version{}, false
}

func (v *versions) set(c *changelog.Change) {
	h := hashOf(c.Key)
	v.small.remove(h)
	v.large.remove(h)
	if c.Large {
		v.large.add(h, c.After, largeGeneration)
	} else {
		v.small.add(h, c.After, smallGeneration)
	}
}

// generations is a table that drops its older half when the younger is full.
type generations struct{ young, old map[uint64]changelog.Version }

func (g *generations) add(h uint64, v changelog.Version, limit int) {
	if g.young == nil || len(g.young) >= limit {
		g.young, g.old = map[uint64]changelog.Version{}, g.young
	}
	g.young[h] = v
}

func (g *generations) remove(h uint64) {
	delete(g.young, h)
	delete(g.old, h)
}
