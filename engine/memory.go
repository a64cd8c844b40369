package engine

import (
	"cmp"

	"github.com/kindredkv/kindred/internal/defrag"
)

// SetCacheBytes sets how many bytes of data a store on disk keeps in memory.
func (s *Store) SetCacheBytes(n int64) { s.db.SetCacheBytes(n) }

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

// MemoryPressure returns a channel that is signalled when the store exceeds its memory limit.
func (s *Store) MemoryPressure() <-chan struct{} { return s.pressure }

func (s *Store) checkMemory() {
	if s.FreeMemory() < 0 {
		select {
		case s.pressure <- struct{}{}:
		default:
		}
	}
}
