package storage

import (
	"cmp"
	"strings"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

// This file is the in-memory hash table of records: packed bytes without pointers, changed in place.
//
// Records live in slabs by size (table_slab.go). Each group has an index of 8 bytes per record, sorted by hash
// (table_index.go), which is also the order of SCAN cursors and of rows on disk. The table tracks which records a
// checkpoint must save and which may be evicted (table_sweep.go). It does no I/O and no locking.

// Group is a set of keys that are scanned together.
type Group uint16

// Groups is the number of groups: for each slot, one of objects and one of hints.
const Groups = 2 * object.Slots

// Key names a record.
type Key struct {
	object.Key
	Hash  uint64 // object.HashOf
	Group Group
}

// Position returns the key's position in its group.
func (k *Key) Position() object.Position {
	return object.Position(k.Hash >> (64 - object.PositionBits))
}

// Compare orders the keys of one group.
func (k *Key) Compare(o *Key) int {
	if k.Position() != o.Position() {
		return cmp.Compare(k.Position(), o.Position())
	}
	return cmp.Or(cmp.Compare(k.DB, o.DB), strings.Compare(k.Name, o.Name))
}

// hashTable maps keys to values. The names and values that it returns are valid until its next change, except that a
// value longer than MaxPacked is immutable.
type hashTable struct {
	indexes indexes
	slabs   []slab
	bytes   int64
	unsaved int
	recent  positions
	lookups uint64 // calls of Get

	tombstoneBytes int64 // part of bytes
}

// newTable returns an empty table.
func newTable() *hashTable {
	t := &hashTable{slabs: make([]slab, len(cellSizes))}
	for class, size := range cellSizes {
		t.slabs[class] = slab{size: uint32(size), perChunk: uint32(slabChunkBytes / cmp.Or(size, slabChunkBytes))}
	}
	return t
}

// Bytes returns the memory that the records take.
func (t *hashTable) Bytes() int64 { return t.bytes }

// Unsaved returns the number of records that are not yet in a checkpoint.
func (t *hashTable) Unsaved() int { return t.unsaved }

func (t *hashTable) cell(e indexEntry) []byte { return t.slabs[e.class()].cell(e.cell()) }

func (t *hashTable) record(e indexEntry) (Key, []byte) {
	cell := t.cell(e)
	key, value := parseCell(cell)
	return Key{key, object.HashOf(key), groupIn(cell)}, value
}

// search returns where a key's entry is or belongs, and its value, which is nil if there is no record.
func (t *hashTable) search(x *index, key *Key) (s *segment, i int, value []byte) {
	tag := tagOf(key.Hash)
	for s, i = t.recent.seek(x, tag); i < len(s.entries) && s.entries[i].tag() == tag; i++ {
		found, value := parseCell(t.cell(s.entries[i]))
		if found == key.Key {
			return s, i, value
		}
		if key.Compare(&Key{Key: found, Hash: object.HashOf(found)}) < 0 {
			break
		}
	}
	return s, i, nil
}

// Get returns a key's value, which may be empty, or nil if there is no record.
func (t *hashTable) Get(key *Key) []byte {
	t.lookups++
	x := t.indexes.of(key.Group)
	if x == nil {
		return nil
	}
	s, i, value := t.search(x, key)
	if value != nil && s.entries[i]&usedBit == 0 {
		s.entries[i] |= usedBit
	}
	return value
}

// GetDirty is Get for a record that has changed since a checkpoint last took it. Otherwise it returns nil.
func (t *hashTable) GetDirty(key *Key) []byte {
	if x := t.indexes.of(key.Group); x != nil {
		if s, i, value := t.search(x, key); value != nil && s.entries[i]&dirtyBit != 0 {
			return value
		}
	}
	return nil
}

// Put sets a key's value. save says whether the next checkpoint must include it, and ifNew has the flags for a new
// entry. An empty value removes a fresh record, since there is no row to hide.
func (t *hashTable) Put(key *Key, value []byte, save bool, ifNew indexEntry) {
	x := t.indexes.create(key.Group)
	s, i, old := t.search(x, key)
	if len(value) == 0 && old != nil && s.entries[i]&freshBit != 0 {
		t.remove(s, i)
		return
	}
	tombstone := FlagsOf(value) & Tombstone
	if len(old) == len(value) && old != nil && len(value) <= MaxPacked && FlagsOf(old)&Tombstone == tombstone {
		copy(old, value)
		t.markUnsaved(&s.entries[i], save)
		return
	}
	if FlagsOf(old)&Tombstone != 0 {
		t.countTombstone(&s.entries[i], -1)
	}
	var buf [maxHeader]byte
	header := appendCellHeader(buf[:0], key, value)
	size := len(header) + len(key.Name) + len(value)
	switch {
	case old == nil:
		s.insert(i, indexEntry(tagOf(key.Hash))<<tagShift|ifNew|t.allocate(size))
	case size > MaxPacked || s.entries[i].class() != classOf(size):
		t.free(s.entries[i])
		s.entries[i] = s.entries[i]&^locationMask | t.allocate(size)
	}
	e := &s.entries[i]
	cell := t.cell(*e)
	n := copy(cell, header)
	n += copy(cell[n:], key.Name)
	mem.Copy(cell[n:], value)
	t.markUnsaved(e, save)
	if tombstone != 0 {
		t.countTombstone(e, 1)
	}
	if len(s.entries) >= maxSegment {
		x.split(e.tag())
	}
}

func (t *hashTable) markUnsaved(e *indexEntry, save bool) {
	if save {
		if *e&(dirtyBit|savingBit) == 0 {
			t.unsaved++
		}
		*e |= dirtyBit
	}
}

// countTombstone marks a record as a tombstone, or undoes that if n is -1.
func (t *hashTable) countTombstone(e *indexEntry, n int64) {
	*e ^= tombstoneBit
	t.indexes.of(groupIn(t.cell(*e))).tombstones += n
	t.tombstoneBytes += n * t.slabs[e.class()].footprint(e.cell())
}

// Tombstones returns the number of a group's records with that flag.
func (t *hashTable) Tombstones(g Group) int64 {
	if x := t.indexes.of(g); x != nil {
		return x.tombstones
	}
	return 0
}

// Remove deletes a key's record, if there is one.
func (t *hashTable) Remove(key *Key) {
	if x := t.indexes.of(key.Group); x != nil {
		if s, i, value := t.search(x, key); value != nil {
			t.remove(s, i)
		}
	}
}

func (t *hashTable) remove(s *segment, i int) {
	e := s.entries[i]
	if e&(dirtyBit|savingBit) != 0 {
		t.unsaved--
	}
	if e&tombstoneBit != 0 {
		t.countTombstone(&e, -1)
	}
	s.remove(i)
	t.free(e)
}

func (t *hashTable) allocate(size int) indexEntry {
	class := classOf(size)
	for t.slabs[class].len == 1<<cellBits {
		class++
	}
	cell := t.slabs[class].push(size)
	t.bytes += t.slabs[class].footprint(cell)
	return location(class, cell)
}

// free releases a cell.
func (t *hashTable) free(e indexEntry) {
	slab := &t.slabs[e.class()]
	t.bytes -= slab.footprint(e.cell())
	if len(slab.holes) < slab.maxHoles() {
		slab.makeHole(e.cell())
		return
	}
	t.fill(e)
	for len(slab.holes) > slab.maxHoles() {
		t.fill(location(e.class(), slab.takeHole()))
	}
}

// fill moves the last cell of a slab into a free one, and redirects its entry.
func (t *hashTable) fill(e indexEntry) {
	slab := &t.slabs[e.class()]
	if last := location(e.class(), slab.len-1); last != e&locationMask && groupIn(t.cell(last)) != holeGroup {
		key, _ := t.record(last)
		s := t.indexes.of(key.Group).segment(tagOf(key.Hash))
		i := s.seek(tagOf(key.Hash))
		for s.entries[i]&locationMask != last {
			i++
		}
		s.entries[i] = s.entries[i]&^locationMask | e&locationMask
	}
	slab.remove(e.cell())
}

// Ascend visits the records of a group from a key on, until visit returns false. It leaves out those whose entries have
// any bit of skip.
func (t *hashTable) Ascend(from *Key, skip indexEntry, visit func(key Key, value []byte) bool) {
	x := t.indexes.of(from.Group)
	if x == nil {
		return
	}
	tag := tagOf(from.Hash)
	for _, s := range x.segments[x.find(tag):] {
		const ahead, usualHead = 32, 48 // most visitors read only the key and the context
		entries := s.entries[s.seek(max(tag, s.low)):]
		for i, e := range entries {
			for j := i; i%ahead == 0 && j < min(i+ahead, len(entries)); j++ {
				if entries[j]&skip == 0 {
					cell := t.cell(entries[j])
					mem.PrefetchSlice(cell[:min(len(cell), usualHead)])
				}
			}
			if e&skip != 0 {
				continue
			}
			if key, value := t.record(e); key.Compare(from) >= 0 && !visit(key, value) {
				return
			}
		}
	}
}

// AscendTombstones is Ascend for tombstones. So that visit can pause a long search, it also gets the first record of
// each further segment.
func (t *hashTable) AscendTombstones(from *Key, visit func(key Key, value []byte) bool) {
	if t.Tombstones(from.Group) == 0 {
		return
	}
	x, tag := t.indexes.of(from.Group), tagOf(from.Hash)
	for _, s := range x.segments[x.find(tag):] {
		for i, e := range s.entries[s.seek(max(tag, s.low)):] {
			if e&tombstoneBit == 0 && (i > 0 || s.low <= tag) {
				continue
			}
			if key, value := t.record(e); key.Compare(from) >= 0 && !visit(key, value) {
				return
			}
		}
	}
}

// MaxPrefetch is the number of keys that Prefetch takes.
const MaxPrefetch = 32

// Prefetch loads what reads or writes of keys will touch into the CPU cache. A lookup is a chain of cache misses;
// taking each link for all keys in turn lets the misses overlap.
func (t *hashTable) Prefetch(keys []Key, writes bool) {
	var (
		indexes  [MaxPrefetch]*index
		segments [MaxPrefetch]int
		tags     [MaxPrefetch]uint32
		n        int
	)
	for i := range keys {
		if x := t.indexes.of(keys[i].Group); x != nil && (i == 0 || keys[i].Hash != keys[i-1].Hash) {
			mem.Prefetch(x)
			indexes[n], tags[n] = x, tagOf(keys[i].Hash)
			n++
		}
	}
	for _, x := range indexes[:n] {
		if len(x.segments) > 1 {
			mem.PrefetchSlice(x.segments[:min(len(x.segments), 8)])
		}
	}
	for i, x := range indexes[:n] {
		segments[i] = x.find(tags[i])
		s := &x.segments[segments[i]]
		at := s.guess(tags[i])
		mem.PrefetchSlice(s.entries[max(at-6, 0):min(at+7, len(s.entries))])
	}
	for i, x := range indexes[:n] {
		s := &x.segments[segments[i]]
		at := s.seek(tags[i])
		t.recent.set(tags[i], segments[i], at)
		if at < len(s.entries) && s.entries[at].tag() == tags[i] {
			t.prefetchCell(s.entries[at])
		} else if writes {
			mem.PrefetchSlice(s.entries[at:]) // an insertion moves them
		}
	}
}

// prefetchCell loads the start of a record, and the end of a packed one: a small collection has its context there.
func (t *hashTable) prefetchCell(e indexEntry) {
	const head, tail = 256, 192
	cell := t.cell(e)
	mem.PrefetchSlice(cell[:min(len(cell), head)])
	if len(cell) > head && len(cell) <= MaxPacked {
		mem.PrefetchSlice(cell[max(head, len(cell)-tail):])
	}
}
