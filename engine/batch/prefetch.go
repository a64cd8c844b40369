package batch

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// prefetch lists what the tasks of a batch will read. Finding a key or cell among many is a chain of CPU cache misses,
// which overlap when all are looked up together.
type prefetch struct {
	keys     []cache.Sought
	elements []element
	cells    lookup.CellsAhead
	hashes   []uint64 // of keys and cells that are not cached
}

// element is a member or a field of a key.
type element struct {
	key  object.Key
	name []byte
}

// Prefetch adds a key for the next LookUp.
func (b *Batch) Prefetch(key object.Key) {
	if n := len(b.prefetch.keys); n == 0 || b.prefetch.keys[n-1].Key != key {
		b.prefetch.keys = append(b.prefetch.keys, cache.Sought{Key: key})
	}
}

// PrefetchElement adds a member or field of a key that was passed to Prefetch.
func (b *Batch) PrefetchElement(key object.Key, name []byte) {
	b.prefetch.elements = append(b.prefetch.elements, element{key, name})
}

// LookUp enters the prefetched keys into the batch, and loads their elements into the CPU cache.
func (b *Batch) LookUp() {
	a := &b.prefetch
	b.base.Cache.GetAll(a.keys)
	for _, s := range a.keys {
		if b.keys[s.Key] == nil {
			b.add(s.Key).Record = s.Record
		}
	}
	b.warmFilter(a.keys)
	clear(a.keys)
	if len(a.keys) > keptKeys {
		a.keys = nil
	}
	for _, e := range a.elements {
		if k := b.inRows(e.key); k != nil {
			a.cells.AddElement(k.Rows.Generation, k.Object.Kind(), e.name)
		}
	}
	clear(a.elements)
	a.keys, a.elements = a.keys[:0], a.elements[:0]
	b.warmCells(true)
}

// inRows returns a key if it is cached and has its cells in rows, and otherwise nil.
func (b *Batch) inRows(key object.Key) *Key {
	k := b.Of(key)
	if !k.found {
		if k.Record == nil {
			return nil
		}
		if _, long := row.PiecesOf(k.Record.Row()); long {
			return nil
		}
		if _, err := b.Find(key); err != nil {
			return nil // the task will hit the same error
		}
	}
	if k.Rows == nil {
		return nil
	}
	return k
}

// warmCells loads into the CPU cache what a lookup of the prefetched cells reads: the hot cache and, if filter is set,
// the presence filter.
func (b *Batch) warmCells(filter bool) {
	if sought := b.prefetch.cells.Approach(b.base.Cache); filter && len(sought) > 0 {
		b.warmFilter(sought)
	}
	b.prefetch.cells.Clear()
}

// warmFilter loads the presence filter's entries for uncached keys into the CPU cache.
func (b *Batch) warmFilter(sought []cache.Sought) {
	hashes := b.prefetch.hashes[:0]
	for _, s := range sought[:min(len(sought), keptKeys)] {
		if s.Record == nil {
			hashes = append(hashes, merkle.HashOf(s.Key))
		}
	}
	b.base.Present.Approach(hashes)
	b.prefetch.hashes = hashes
}
