package engine

import (
	"time"

	"github.com/kindredkv/kindred/engine/disk"
)

// Stats are the statistics of a store.
type Stats struct {
	// DiskBytes is the data in the store's files, excluding preallocated WAL space and quarantined files. CacheBytes is
	// the part of it that is in memory.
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
	// DirtyRows is the number of records that are in the WAL, but not yet in a checkpoint.
	DirtyRows int
	// SiblingsDropped counts the versions that writes dropped because of MaxSiblings.
	SiblingsDropped uint64
	// Defragmented counts the buffers that Defragment has moved.
	Defragmented uint64
	// FullCompactions are those of Compact, and those that the store starts by itself.
	FullCompactions Compactions
	// LastSync is when the WAL was last synced, or zero if it never was.
	LastSync time.Time
	// Pebble's statistics, for diagnosing a slow disk.
	Flushes, Compactions int64
	ReadAmplification    int
}

// Stats returns the current statistics.
func (s *Store) Stats() Stats {
	var d disk.Stats
	if !s.db.InMemory() {
		d = s.db.Disk().Stats()
	}
	return Stats{
		DiskBytes:         d.Bytes,
		CacheBytes:        max(0, s.DataInMemory()-s.UsedMemory()),
		DiskFree:          d.Free,
		DiskShort:         d.Short,
		DiskRefused:       d.Refused,
		Batches:           s.base.Commits.Load(),
		Changes:           s.base.Changes.Load(),
		Stalls:            d.Stalls,
		DirtyRows:         s.db.Unsaved(),
		LongestCommit:     d.LongestCommit,
		SiblingsDropped:   s.base.SiblingsDropped.Load(),
		Defragmented:      s.defragmented.Load(),
		FullCompactions:   s.db.Compactions(),
		LastSync:          d.LastSync,
		Flushes:           d.Flushes,
		Compactions:       d.Compactions,
		ReadAmplification: d.ReadAmplification,
	}
}
