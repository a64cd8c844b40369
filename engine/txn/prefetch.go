package txn

import (
	"cmp"
	"math"
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/storage"
	"github.com/kindredkv/kindred/internal/mem"
)

// Prefetch lists the keys that a Runner's next functions will read, in that order. In a large store a lookup is a chain
// of CPU cache misses, which overlap when many keys are looked up together.
type Prefetch struct {
	keys     []storage.Key
	next     int
	popped   int  // see Access.PrefetchPops
	funcs    bool // AddFunc was called; otherwise only the records are wanted
	elements elements
	cold     storage.ReadAhead
	add      func(object.Key) bool // Add, allocated once

	// For readers, the records.
	values   [][]byte
	arena    mem.Arena[byte]
	sequence uint64 // storage.DB.MultiKeySequence before they were read
}

// Add adds a key, and returns true: see Keyed.
func (p *Prefetch) Add(key object.Key) bool {
	n := len(p.keys)
	p.keys = append(p.keys, storage.Key{})
	if n > 0 && p.keys[n-1].Key == key {
		p.keys[n] = p.keys[n-1]
	} else {
		storage.Objects.SetKey(&p.keys[n], key)
	}
	return true
}

// AddFunc adds the keys and the element that a function declares.
func (p *Prefetch) AddFunc(fn Func) {
	first := len(p.keys)
	p.funcs = true
	switch fn := fn.(type) {
	case ElementKeyed:
		fn.Keys(p.add)
		key, name, score, ok := fn.Element()
		if ok && first < len(p.keys) && p.keys[first].Key == key && len(name) <= maxElementName {
			p.elements.all = append(p.elements.all, element{p.keys[first], name, score})
		}
	case Keyed:
		fn.Keys(p.add)
	}
}

// AddElement adds a member or field of the latest key: see ElementKeyed.
func (p *Prefetch) AddElement(name, score []byte) {
	if len(name) <= maxElementName {
		p.elements.all = append(p.elements.all, element{p.keys[len(p.keys)-1], name, score})
	}
}

// Len returns the number of keys.
func (p *Prefetch) Len() int { return len(p.keys) }

// Seek returns the i-th key, and declares that the next function reads it.
func (p *Prefetch) Seek(i int) *storage.Key {
	p.next = i
	return &p.keys[i]
}

// EachKey visits the keys.
func (p *Prefetch) EachKey(visit func(object.Key)) {
	for i := range p.keys {
		visit(p.keys[i].Key)
	}
}

// Mark is a position in a Prefetch.
type Mark struct{ keys, elements int }

// End returns the position after all that was added.
func (p *Prefetch) End() Mark { return Mark{len(p.keys), len(p.elements.all)} }

// ReadCold reads the records that are on disk only.
func (p *Prefetch) ReadCold(db *storage.DB) { p.cold.Fill(db, p.keys) }

// Warm loads the keys between two marks into the CPU cache, for the writers that run next.
func (p *Prefetch) Warm(db *storage.DB, from, to Mark) {
	p.next = from.keys
	if to.keys-from.keys > 1 {
		db.Prefetch(p.keys[from.keys:to.keys], true)
	}
	p.elements.warm(db, nil, p.keys[from.keys:to.keys], p.elements.all[from.elements:to.elements])
}

// Read reads the records, for read-only functions. These see them, or newer ones.
func (p *Prefetch) Read(db *storage.DB) {
	p.sequence = db.MultiKeySequence()
	p.values = slices.Grow(p.values[:0], len(p.keys))[:len(p.keys)]
	db.GetResident(p.keys, p.values, &p.arena)
	if db.HasCold() && slices.ContainsFunc(p.values, func(value []byte) bool { return value == nil }) {
		p.ReadCold(db)
	}
	if p.funcs {
		p.elements.warm(db, nil, p.keys, p.elements.all)
	}
	_ = db.FlushFor(p.keys...) // the functions notice a failed store
}

// HasCold reports whether Read would need the disk.
func (p *Prefetch) HasCold(db *storage.DB) bool { return db.AnyCold(p.keys) }

// Value returns the record of the i-th key after Read, from disk if necessary.
func (p *Prefetch) Value(db *storage.DB, i int) ([]byte, error) {
	if p.values[i] != nil {
		return p.values[i], nil
	}
	r, err := db.GetAhead(&p.keys[i], &p.arena, &p.cold)
	r.Release()
	p.values[i] = r.Value
	return r.Value, cmp.Or(err, db.FlushFor(p.keys[i]))
}

// Clear forgets all keys.
func (p *Prefetch) Clear() {
	p.keys, p.values, p.next = reuse(p.keys), reuse(p.values), 0
	p.elements.all, p.popped, p.funcs = reuse(p.elements.all), 0, false
	p.arena.Clear()
	p.cold.Clear()
}

// lookAhead is how many listed keys a function may skip.
const lookAhead = 4

// take sets the name of a key's record, and returns its value if that was read ahead and can be used.
func (p *Prefetch) take(db *storage.DB, name *storage.Key, space storage.Space, key object.Key) []byte {
	i, end := p.next, min(p.next+lookAhead, len(p.keys))
	for i < end && (p.keys[i].Key != key || space != storage.Objects) {
		i++
	}
	if i == end {
		*name, p.next = space.Key(key), min(p.next+1, end)
	} else {
		*name, p.next = p.keys[i], i+1
		// A commit of several keys may have fallen between two lookups. And a tree is pinned together with its record.
		if i < len(p.values) && p.values[i] != nil && storage.TreeOf(p.values[i]) == 0 &&
			p.sequence == db.MultiKeySequence() {
			return p.values[i]
		}
	}
	p.sequence = math.MaxUint64 // later reads must not be older than this one
	return nil
}
