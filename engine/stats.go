package engine

import (
	"time"
)

// Stats are figures of a store.
type Stats struct {
	// DiskBytes is what the store's files hold, CacheBytes what the hot cache does. Logs are laid out ahead and take more, and what was set aside
	// is no part of the store.
	DiskBytes, CacheBytes int64
	// DiskFree is what the disk has free, 0 where that is not known. DiskShort says that it is so little that what adds to the store is refused,
	// and DiskRefused how many tasks were.
	DiskFree    int64
	DiskShort   bool
	DiskRefused uint64
	// Batches counts commits since the store was opened.
	Batches uint64
	// Changes counts the writes and merges since then that have changed a key for clients.
	Changes uint64
	// Stalls counts the commits without a sync that took more than 20 ms. LongestCommit is the longest of all without one.
	Stalls        uint64
	LongestCommit time.Duration
	// DirtyRows is how many rows are in the log and in memory, and not in the tables yet.
	DirtyRows int
	// SiblingsDropped counts versions beyond the bound on siblings that writes dropped.
	SiblingsDropped uint64
	// LastSync is when the log was last synced; zero before the first time.
	LastSync time.Time
	// Levels and compaction, for operators that look for the cause of a slow disk.
	Flushes, Compactions int64
	ReadAmplification    int
}

// Stats are the store's figures now.
func (s *Store) Stats() Stats {
	d := s.disk.Stats()
	out := Stats{
		DiskBytes:         d.Bytes,
		CacheBytes:        s.cache.Bytes(),
		DiskFree:          d.Free,
		DiskShort:         d.Short,
		DiskRefused:       d.Refused,
		Batches:           s.base.Sequence.Load(),
		Changes:           s.base.Changes.Load(),
		Stalls:            d.Stalls,
		DirtyRows:         d.DirtyRows,
		LongestCommit:     d.LongestCommit,
		SiblingsDropped:   s.base.SiblingsDropped.Load(),
		LastSync:          d.LastSync,
		Flushes:           d.Flushes,
		Compactions:       d.Compactions,
		ReadAmplification: d.ReadAmplification,
	}
	for _, b := range s.appliers.Batches() {
		out.CacheBytes += b.Reading.Size()
	}
	return out
}

// DataInMemory is about how many bytes of keys and values the store keeps in memory. It is cheap to ask.
func (s *Store) DataInMemory() int64 { return s.cache.Bytes() + s.Held() }
