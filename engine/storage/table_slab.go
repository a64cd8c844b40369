package storage

import (
	"encoding/binary"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mem"
)

const (
	// MaxPacked is the size up to which a record is packed into a slab. A larger one is an allocation of its own.
	MaxPacked = 4 << 10
	// slabChunkBytes is how much a slab grows or shrinks at a time.
	slabChunkBytes = 32 << 10
)

// cellSizes are the size classes, each at most 8 bytes or a sixteenth above the one before. The last, 0, stands for
// unpacked records.
var cellSizes = func() (sizes []int) {
	for size := 16; size < MaxPacked; size += max(8, size/16&^7) {
		sizes = append(sizes, size)
	}
	return append(sizes, MaxPacked, 0)
}()

// sizeClasses maps a size in units of 8 bytes to its class.
var sizeClasses = func() (of [MaxPacked/8 + 2]uint8) {
	class := 0
	for units := range of {
		if units*8 > cellSizes[class] {
			class++
		}
		of[units] = uint8(class)
	}
	return of
}()

func classOf(size int) int { return int(sizeClasses[min((size+7)/8, len(sizeClasses)-1)]) }

// slab is an array of equal cells: the last cell moves into one that is freed. So there is no fragmentation and no
// compaction, and the garbage collector sees a few large objects without pointers. A large slab keeps a few freed cells
// as holes instead, which saves a full cache the move for each record that it replaces.
type slab struct {
	chunks   [][]byte
	size     uint32 // of a cell; 0 if each chunk is one record
	perChunk uint32
	len      uint32
	holes    []uint32 // each starts with holeGroup and its position in this list (4 bytes)
}

func (s *slab) cell(i uint32) []byte {
	if s.size == 0 {
		return s.chunks[i]
	}
	at := i % s.perChunk * s.size
	return s.chunks[i/s.perChunk][at : at+s.size]
}

// push adds a cell for a record of a size, and returns its index.
func (s *slab) push(size int) uint32 {
	if len(s.holes) > 0 {
		return s.takeHole()
	}
	switch {
	case s.size == 0:
		s.chunks = append(s.chunks, mem.Uninitialized(size)[:size])
	case s.len == uint32(len(s.chunks))*s.perChunk:
		s.chunks = append(s.chunks, mem.Uninitialized(slabChunkBytes)[:slabChunkBytes])
	}
	s.len++
	if next := s.len + 1; s.size != 0 && next < uint32(len(s.chunks))*s.perChunk {
		mem.PrefetchSlice(s.cell(next))
	}
	return s.len - 1
}

// A slab makes holes of up to one cell in holeShare, and up to holeChunks.
const holeShare, holeChunks = 128, 8

const holeGroup Group = 0xffff

// makeHole frees cell i without moving another.
func (s *slab) makeHole(i uint32) {
	binary.LittleEndian.PutUint64(s.cell(i), uint64(holeGroup)|uint64(len(s.holes))<<16)
	s.holes = append(s.holes, i)
}

// takeHole returns the latest hole, which is then an ordinary cell.
func (s *slab) takeHole() uint32 {
	last := len(s.holes) - 1
	i := s.holes[last]
	mem.PrefetchSlice(s.cell(s.holes[max(last-2, 0)]))
	s.holes = s.holes[:last]
	return i
}

func (s *slab) maxHoles() int {
	if s.size == 0 {
		return 0
	}
	return int(min(s.len/holeShare, holeChunks*s.perChunk))
}

// remove overwrites cell i with the last one.
func (s *slab) remove(i uint32) {
	s.len--
	last := uint32(len(s.chunks) - 1)
	if s.size == 0 {
		s.chunks[i] = s.chunks[last]
	} else if i != s.len {
		copy(s.cell(i), s.cell(s.len))
		if moved := s.cell(i); groupIn(moved) == holeGroup {
			s.holes[binary.LittleEndian.Uint32(moved[2:])] = i
		}
	}
	// Half a chunk of slack keeps a slab at a boundary from allocating with every other write.
	if s.len+s.perChunk/2 <= last*s.perChunk {
		s.chunks[last] = nil
		s.chunks = s.chunks[:last]
	}
}

// footprint returns the bytes that cell i and its index entry take.
func (s *slab) footprint(i uint32) int64 {
	const entryBytes = 9 // with spare capacity
	if s.size == 0 {
		return int64(cap(s.chunks[i])) + entryBytes
	}
	return int64(s.size) + entryBytes
}

// A record is its group (2 bytes), the database (1), the lengths of name and value as uvarints, name and value.
const maxHeader = 3 + 2*binary.MaxVarintLen64

func appendCellHeader(b []byte, key *Key, value []byte) []byte {
	b = append(b, byte(key.Group), byte(key.Group>>8), key.DB)
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(len(key.Name))), uint64(len(value)))
}

func groupIn(cell []byte) Group { return Group(binary.LittleEndian.Uint16(cell)) }

func parseCell(cell []byte) (key object.Key, value []byte) {
	nameLen, valueLen, at := uint64(cell[3]), uint64(cell[4]), 5
	switch {
	case nameLen|valueLen < 0x80:
	case nameLen < 0x80 && cell[5] < 0x80: // most records with a page
		valueLen, at = valueLen&0x7f|uint64(cell[5])<<7, 6
	default:
		var n, m int
		nameLen, n = binary.Uvarint(cell[3:])
		valueLen, m = binary.Uvarint(cell[3+n:])
		at = 3 + n + m
	}
	rest := cell[at:]
	return object.Key{DB: cell[2], Name: mem.AsString(rest[:nameLen])}, rest[nameLen:][:valueLen:valueLen]
}
