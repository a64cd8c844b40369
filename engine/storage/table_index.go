package storage

import (
	"math/bits"
	"slices"
)

// indexEntry refers to a record. From the highest bit: the tag, which is the start of the key's hash, five flags, the
// size class, and the index of the cell in its slab.
type indexEntry uint64

const (
	cellBits  = 27
	classBits = 7
	tagShift  = cellBits + classBits + 5
	tags      = 1 << (64 - tagShift)

	dirtyBit     indexEntry = 1 << (tagShift - 1) // changed since a checkpoint last took it
	savingBit    indexEntry = 1 << (tagShift - 2) // taken by a checkpoint that is not yet on disk
	usedBit      indexEntry = 1 << (tagShift - 3) // accessed since eviction last passed it
	tombstoneBit indexEntry = 1 << (tagShift - 4)
	freshBit     indexEntry = 1 << (tagShift - 5) // the key has no row, and no checkpoint has taken it

	locationMask indexEntry = 1<<(cellBits+classBits) - 1
)

func tagOf(hash uint64) uint32 { return uint32(hash >> tagShift) }

func location(class int, cell uint32) indexEntry {
	return indexEntry(class)<<cellBits | indexEntry(cell)
}

func (e indexEntry) tag() uint32  { return uint32(e >> tagShift) }
func (e indexEntry) class() int   { return int(e & locationMask >> cellBits) }
func (e indexEntry) cell() uint32 { return uint32(e & (1<<cellBits - 1)) }

// maxSegment is the number of entries at which a segment splits. It bounds the work of an insertion.
const maxSegment = 256

// segment holds the entries whose tags are in [low, high), in key order. Hashes are uniform, so interpolation lands
// within about a cache line of an entry.
type segment struct {
	entries   []indexEntry
	low, high uint32
}

// guess returns where a tag is likely to be. The width of a segment is a power of two.
func (s *segment) guess(tag uint32) int {
	return int(uint64(tag-s.low) * uint64(len(s.entries)) >> bits.TrailingZeros32(s.high-s.low))
}

// seek returns the index of the first entry whose tag is not below tag.
func (s *segment) seek(tag uint32) int { return s.seekFrom(s.guess(tag), tag) }

// seekFrom is seek from any index up to the length.
func (s *segment) seekFrom(i int, tag uint32) int {
	for i > 0 && s.entries[i-1].tag() >= tag {
		i--
	}
	for i < len(s.entries) && s.entries[i].tag() < tag {
		i++
	}
	return i
}

func (s *segment) insert(i int, e indexEntry) {
	n := len(s.entries)
	if n == cap(s.entries) {
		s.entries = append(slices.Grow([]indexEntry(nil), n+max(4, n/4)), s.entries...)
	}
	s.entries = s.entries[:n+1]
	copy(s.entries[i+1:], s.entries[i:])
	s.entries[i] = e
}

func (s *segment) remove(i int) {
	s.entries = append(s.entries[:i], s.entries[i+1:]...)
	if len(s.entries)+8 < cap(s.entries)/2 {
		s.entries = append([]indexEntry(nil), s.entries...)
	}
}

// index is the entries of one group. With one segment it fills one cache line.
type index struct {
	segments   []segment // in order; they cover all tags
	first      [1]segment
	tombstones int64
}

// indexes has the index of each group. They are allocated in blocks, so that the pointers stay in the CPU cache and
// the garbage collector has fewer objects to mark.
type indexes [Groups / indexBlock]*[indexBlock]index

const indexBlock = 8

// of returns the index of a group, which may be nil if it is empty.
func (all *indexes) of(g Group) *index {
	if block := all[g/indexBlock]; block != nil {
		return &block[g%indexBlock]
	}
	return nil
}

// create is of, but never returns nil.
func (all *indexes) create(g Group) *index {
	if all[g/indexBlock] == nil {
		block := new([indexBlock]index)
		for i := range block {
			x := &block[i]
			x.first[0].high, x.segments = tags, x.first[:]
		}
		all[g/indexBlock] = block
	}
	return all.of(g)
}

// find returns the number of the segment that covers a tag. The search has no branches, which hashes would mispredict.
func (x *index) find(tag uint32) (i int) {
	for n := len(x.segments); n > 1; n -= n / 2 {
		above := (int64(tag) - int64(x.segments[i+n/2].low)) >> 63
		i += n / 2 &^ int(above)
	}
	return i
}

func (x *index) segment(tag uint32) *segment { return &x.segments[x.find(tag)] }

// split halves the range of the segment that covers a tag.
func (x *index) split(tag uint32) {
	i := x.find(tag)
	s := x.segments[i]
	middle := (s.low + s.high) / 2
	if middle == s.low {
		return
	}
	at := s.seek(middle)
	x.segments = slices.Insert(x.segments, i+1, segment{slices.Clone(s.entries[at:]), middle, s.high})
	x.segments[i] = segment{slices.Clone(s.entries[:at]), s.low, middle}
	x.first[0].entries = nil
}

// positions remembers where tags were last found. A write looks its key up three times: to prefetch, read and replace
// the record. A position is only where the next search starts, so it may be outdated, or of another index.
type positions [256]position

type position struct{ tag, segment, entry uint32 }

func (all *positions) set(tag uint32, segment, entry int) {
	all[uint8(tag)] = position{tag, uint32(segment), uint32(entry)}
}

// seek returns the segment that covers a tag, and the result of its seek.
func (all *positions) seek(x *index, tag uint32) (*segment, int) {
	if p := &all[uint8(tag)]; p.tag == tag && p.segment < uint32(len(x.segments)) {
		if s := &x.segments[p.segment]; s.low <= tag && tag < s.high {
			return s, s.seekFrom(min(int(p.entry), len(s.entries)), tag)
		}
	}
	number := x.find(tag)
	s := &x.segments[number]
	i := s.seek(tag)
	all.set(tag, number, i)
	return s, i
}
