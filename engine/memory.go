package engine

import (
	"cmp"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/record"
	"github.com/kindredkv/kindred/internal/defrag"
)

// SetCacheBytes sets how many bytes of data a store on disk keeps in memory.
func (s *Store) SetCacheBytes(n int64) { s.db.SetCacheBytes(n) }

// BlockCacheBytes returns the memory that a store on disk sets aside for the indexes and filters of its files.
func (s *Store) BlockCacheBytes() int64 {
	if s.db.InMemory() {
		return 0
	}
	return s.db.Disk().BlockCacheBytes()
}

// SetBlockCacheLimit limits BlockCacheBytes: see disk.Disk.SetBlockCacheLimit.
func (s *Store) SetBlockCacheLimit(n int64) {
	if !s.db.InMemory() {
		s.db.Disk().SetBlockCacheLimit(n)
	}
}

// InMemory reports whether the store has no disk.
func (s *Store) InMemory() bool { return s.db.InMemory() }

// DataInMemory returns the bytes of data in memory. It is cheap.
func (s *Store) DataInMemory() int64 { return s.db.Resident() }

// Defragment runs a defrag.Pass over the data in memory, and returns how many buffers it has moved.
func (s *Store) Defragment(budget int64) int {
	moved := defrag.Run(budget, s.db.Defragment)
	s.defragmented.Add(uint64(moved))
	return moved
}

const unbounded = 1 << 62

// SetMemoryBound sets the maximum bytes of an in-memory store; 0 means no limit. The store itself neither refuses
// writes nor evicts, because an eviction is a write and needs a coordinator: callers do, based on FreeMemory. A store
// on disk has no limit.
func (s *Store) SetMemoryBound(bytes int64) {
	if s.db.InMemory() {
		s.memoryBound.Store(cmp.Or(max(bytes, 0), unbounded))
		s.checkMemory()
	}
}

// FreeMemory returns the bytes left below the memory limit, negative above it. It is cheap.
func (s *Store) FreeMemory() int64 { return s.memoryBound.Load() - s.UsedMemory() }

// UsedMemory returns the bytes that an in-memory store holds, and 0 for a store on disk.
func (s *Store) UsedMemory() int64 {
	if !s.db.InMemory() {
		return 0
	}
	return s.db.Resident()
}

// TombstoneReserve is the memory that eviction keeps free for the tombstones that it leaves.
type TombstoneReserve struct {
	Bytes int64
	// Fixed means that tombstones beyond Bytes are no reason to evict.
	Fixed bool
}

// SetTombstoneReserve replaces the reserve, which is zero at first.
func (s *Store) SetTombstoneReserve(r TombstoneReserve) {
	s.reserve.Store(&r)
	s.checkMemory()
}

// Footprint estimates the memory of a key, and that of the tombstone that deleting it would leave.
func Footprint(key object.Key, o *object.Object) (live, deleted int) { return record.Footprint(key, o) }

// ExcessMemory returns how many bytes eviction should free, if it is positive. It is cheap.
func (s *Store) ExcessMemory() int64 {
	excess := -s.FreeMemory()
	if r := s.reserve.Load(); r != nil {
		if unused := r.Bytes - s.db.TombstoneBytes(); unused > 0 || r.Fixed {
			excess += unused
		}
	}
	return excess
}

// TombstonesBeyondReserve returns the bytes that ExcessMemory leaves out, since only reaping can free them.
func (s *Store) TombstonesBeyondReserve() int64 {
	if r := s.reserve.Load(); r != nil && r.Fixed {
		return max(0, s.db.TombstoneBytes()-r.Bytes)
	}
	return 0
}

// CrowdedByTombstones reports whether tombstones take a tenth of the memory limit, and more than is free.
func (s *Store) CrowdedByTombstones() bool {
	return s.db.TombstoneBytes() > max(s.memoryBound.Load()/10, s.FreeMemory())
}

// MemoryPressure returns a channel that is signalled when the store has ExcessMemory.
func (s *Store) MemoryPressure() <-chan struct{} { return s.pressure }

func (s *Store) checkMemory() {
	if s.ExcessMemory() > 0 {
		select {
		case s.pressure <- struct{}{}:
		default:
		}
	}
}
