package engine

import (
	"time"
)

// Stats are the statistics of a store.
type Stats struct {
	// DiskBytes is the data in the store's files, excluding preallocated WAL space and quarantined files. CacheBytes is
	// the size of the hot cache.
	DiskBytes, CacheBytes int64
	// DiskFree is the free disk space, or 0 if unknown. DiskShort means that the disk is so full that writes which add
	// data are refused, and DiskRefused counts the tasks refused for that reason.
	DiskFree    int64
	DiskShort   bool
	DiskRefused uint64
	// Batches counts commits since the store was opened.
	Batches uint64
	// Changes counts the writes and merges since the store was opened that changed a key visibly to clients.
	Changes uint64
	// Stalls counts the unsynced commits that took more than 20 ms. LongestCommit is the longest unsynced commit.
	Stalls        uint64
	LongestCommit time.Duration
	// DirtyRows is the number of rows that are in the WAL and in memory, but not yet in the tables.
	DirtyRows int
	// SiblingsDropped counts the versions that writes dropped because of MaxSiblings.
	SiblingsDropped uint64
	// LastSync is when the WAL was last synced, or zero if it never was.
	LastSync time.Time
	// Pebble's statistics, for diagnosing a slow disk.
	Flushes, Compactions int64
	ReadAmplification    int
}

// Stats returns the current statistics.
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
	for _, b := range s.shards.Batches() {
		out.CacheBytes += b.Reading.Size()
	}
	return out
}

// DataInMemory estimates the bytes of keys and values in memory. It is cheap.
func (s *Store) DataInMemory() int64 { return s.cache.Bytes() + s.UsedMemory() }
