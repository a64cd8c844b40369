package engine

import (
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// Types of package disk that are part of the store's API.
type (
	// SyncPolicy says when an acknowledged write is on disk.
	SyncPolicy = disk.SyncPolicy
	// SyncMark is a point in the order of a store's commits.
	SyncMark = disk.SyncMark
	// Lineage describes a store's progress, by which peers detect a restore from an older copy.
	Lineage = disk.Lineage
	// Snapshot is a consistent view of one key.
	Snapshot = disk.Snapshot
)

// The sync policies; see package disk.
const (
	SyncEverySecond = disk.SyncEverySecond
	SyncAlways      = disk.SyncAlways
	SyncNever       = disk.SyncNever
)

// Disk errors; see package disk.
var (
	ErrClosed = disk.ErrClosed
	ErrFailed = disk.ErrFailed
	ErrLocked = disk.ErrLocked
	ErrBroken = disk.ErrBroken
)

// Node returns the store's id, which its dots carry.
func (s *Store) Node() causal.Node { return s.disk.Node() }

// Epoch returns how often the store has been opened, counting from 1.
func (s *Store) Epoch() uint64 { return s.disk.Epoch() }

// Now reads the store's wall clock.
func (s *Store) Now() time.Time { return s.options.Now() }

// MaxDrift returns the maximum tolerated difference between the clocks of nodes.
func (s *Store) MaxDrift() time.Duration { return s.options.MaxDrift }

// SetSync sets the sync policy for later writes.
func (s *Store) SetSync(p SyncPolicy) { s.disk.SetSync(p) }

// Sync blocks until all earlier commits are on disk.
func (s *Store) Sync() error { return s.disk.Sync() }

// SyncMark returns the current point in the order of commits.
func (s *Store) SyncMark() SyncMark { return s.disk.SyncMark() }

// Synced reports whether all commits before m are on disk. It is false for a SyncMark from before the store was opened.
func (s *Store) Synced(m SyncMark) bool { return s.disk.Synced(m) }

// DiskNearlyFull reports whether writes that add data must be refused with ErrDiskFull.
func (s *Store) DiskNearlyFull() bool { return s.disk.Short() }

// Snapshot opens a snapshot of a key. It must be closed before the store is.
func (s *Store) Snapshot(key object.Key) (*Snapshot, error) { return s.disk.Snapshot(key) }

// Lineage returns the store's current lineage.
func (s *Store) Lineage() Lineage { return s.disk.Lineage() }

// StartTime returns a time at or after all times issued before the store was opened, and before all issued since.
func (s *Store) StartTime() causal.Time { return s.disk.Begun() }

// MarkBroken stops the node and records that the store is unusable, so that the next start quarantines it.
func (s *Store) MarkBroken(reason error) { s.disk.Condemn(reason) }

// LoadMeta returns a metadata entry that another package has saved, or nil if there is none.
func (s *Store) LoadMeta(name string) ([]byte, error) { return s.disk.LoadMeta(name) }

// SaveMeta durably stores a small metadata entry.
func (s *Store) SaveMeta(name string, value []byte) error { return s.disk.SaveMeta(name, value) }

// ChangeMeta stores and removes several metadata entries, atomically and durably.
func (s *Store) ChangeMeta(keep map[string][]byte, remove []string) error {
	return s.disk.ChangeMeta(keep, remove)
}

// EachMeta visits the metadata entries with a prefix in name order, and stops at the first error from visit.
func (s *Store) EachMeta(prefix string, visit func(name string, value []byte) error) error {
	return s.disk.EachMeta(prefix, visit)
}
