package batch

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// seenCell is a cell that the batch has looked up in the store.
type seenCell struct {
	versions []causal.Version
	cached   bool // the hot cache had it
}

// cell looks up a cell in the hot cache, and then in the store.
func (b *Batch) cell(g row.Generation, name object.CellName) (c seenCell, err error) {
	if row.Cacheable(name) {
		var buf row.CacheKeyRoom
		key := g.CacheKey(buf[:0], name)
		c.versions, c.cached, err = lookup.CellIn(b.base.Cache.Get(key))
		if c.cached || err != nil {
			return c, err
		}
		if !b.base.Keys.MayHave(key) {
			return c, nil
		}
	}
	c.versions, err = b.points.Cell(g, name)
	return c, err
}

// maxCachedCells limits the cells of one key that a batch adds to the cache. More than that is a whole object from
// another node, whose cells are unlikely to be read soon.
const maxCachedCells = 1024

// cacheCells puts the cells that the batch changed or read from disk into the hot cache. seq is the batch's sequence
// number.
func (r *Rows) cacheCells(seq uint64) {
	var buf row.CacheKeyRoom
	many := 0
	r.Changes.Scan(func(name object.CellName, versions []causal.Version) bool {
		if row.Cacheable(name) {
			many++
			if len(versions) == 0 { // it may have been found by a scan, which bypasses the cache
				r.batch.prefetch.cells.Add(r.Generation, name)
			}
		}
		return many <= maxCachedCells
	})
	r.batch.warmCells(false)
	put := func(name object.CellName, versions []causal.Version, changed bool) {
		key := r.CacheKey(buf[:0], name)
		if changed {
			r.batch.Offers.Write(key, seq)
		}
		if (len(versions) == 0 || many > maxCachedCells) && r.batch.base.Cache.Get(key) == nil {
			return
		}
		r.batch.cache.Put(lookup.CellRecord(key, versions, &r.batch.row))
	}
	r.Changes.Scan(func(name object.CellName, versions []causal.Version) bool {
		if row.Cacheable(name) {
			put(name, versions, true)
		}
		return true
	})
	for name, c := range r.seen {
		if c.cached || !row.Cacheable(name) {
			continue
		}
		if _, changed := r.Changes.Get(name); !changed {
			put(name, c.versions, false)
		}
	}
}
