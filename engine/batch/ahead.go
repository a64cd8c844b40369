package batch

import (
	"github.com/kindredkv/kindred/engine/cache"
	"github.com/kindredkv/kindred/engine/lookup"
	"github.com/kindredkv/kindred/engine/merkle"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/row"
)

// ahead is what the tasks of a batch are going to ask for. Finding a key or a cell among many is a chain of waits for memory.
// All are named first and looked up together, so that their waits overlap.
type ahead struct {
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

// Expect names a key that somebody is going to ask for. LookUp follows when all are named.
func (b *Batch) Expect(key object.Key) {
	if n := len(b.ahead.keys); n == 0 || b.ahead.keys[n-1].Key != key {
		b.ahead.keys = append(b.ahead.keys, cache.Sought{Key: key})
	}
}

// ExpectElement names a member or field of a key that is expected.
func (b *Batch) ExpectElement(key object.Key, name []byte) {
	b.ahead.elements = append(b.ahead.elements, element{key, name})
}

// LookUp enters the keys that are expected, and brings their elements near.
func (b *Batch) LookUp() {
	a := &b.ahead
	b.base.Cache.GetAll(a.keys)
	for _, s := range a.keys {
		if b.keys[s.Key] == nil {
			b.add(s.Key).Record = s.Record
		}
	}
	b.approachFilter(a.keys)
	if clear(a.keys); len(a.keys) > keptKeys {
		a.keys = nil
	}
	for _, e := range a.elements {
		if k := b.inRows(e.key); k != nil {
			a.cells.AddElement(k.Rows.Generation, k.Object.Kind(), e.name)
		}
	}
	clear(a.elements)
	a.keys, a.elements = a.keys[:0], a.elements[:0]
	b.approachCells(true)
}

// inRows is a key that is cached and has its cells in rows, nil for any other.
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
			return nil // the task meets the error
		}
	}
	if k.Rows == nil {
		return nil
	}
	return k
}

// approachCells has the processor's cache get what a look-up of the named cells reads: the hot cache, and with filter the filter of what is present.
func (b *Batch) approachCells(filter bool) {
	if sought := b.ahead.cells.Approach(b.base.Cache); filter && len(sought) > 0 {
		b.approachFilter(sought)
	}
	b.ahead.cells.Clear()
}

// approachFilter has it get what the filter has of those that are not cached.
func (b *Batch) approachFilter(sought []cache.Sought) {
	hashes := b.ahead.hashes[:0]
	for _, s := range sought[:min(len(sought), keptKeys)] {
		if s.Record == nil {
			hashes = append(hashes, merkle.HashOf(s.Key))
		}
	}
	b.base.Present.Approach(hashes)
	b.ahead.hashes = hashes
}
