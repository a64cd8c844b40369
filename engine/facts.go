package engine

import (
	"time"

	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/disk"
	"github.com/kindredkv/kindred/engine/object"
)

// What a store tells of its disk, and of itself.
type (
	// SyncPolicy says when an acknowledged write is on disk.
	SyncPolicy = disk.SyncPolicy
	// SyncMark names a moment in the order of a store's commits.
	SyncMark = disk.SyncMark
	// Lineage is how far a store has come.
	Lineage = disk.Lineage
	// Snapshot is what a store knew of a key at one moment.
	Snapshot = disk.Snapshot
)

// The sync policies, as package disk explains them.
const (
	SyncEverySecond = disk.SyncEverySecond
	SyncAlways      = disk.SyncAlways
	SyncNever       = disk.SyncNever
)

// Errors of the disk, as package disk explains them.
var (
	ErrClosed = disk.ErrClosed
	ErrFailed = disk.ErrFailed
	ErrLocked = disk.ErrLocked
	ErrBroken = disk.ErrBroken
)

// Node is the number that this store's dots carry.
func (s *Store) Node() causal.Node { return s.disk.Node() }

// Epoch counts the times that this store was opened, from 1.
func (s *Store) Epoch() uint64 { return s.disk.Epoch() }

// Now is the wall clock, as the store reads it.
func (s *Store) Now() time.Time { return s.options.Now() }

// MaxDrift is by how much the clocks of nodes may differ.
func (s *Store) MaxDrift() time.Duration { return s.options.MaxDrift }

// SetSync changes the sync policy of the writes to come.
func (s *Store) SetSync(p SyncPolicy) { s.disk.SetSync(p) }

// Sync returns when all that was committed before the call is on disk.
func (s *Store) Sync() error { return s.disk.Sync() }

// SyncMark is the mark of now.
func (s *Store) SyncMark() SyncMark { return s.disk.SyncMark() }

// Synced reports whether all that was committed before the mark was taken is on disk. It is false for a mark that was
// taken before the store was opened.
func (s *Store) Synced(m SyncMark) bool { return s.disk.Synced(m) }

// Short reports that the store's disk is nearly full: what adds to the store must be refused with ErrNoRoom.
func (s *Store) Short() bool { return s.disk.Short() }

// Snapshot opens one of a key. It must be closed, before the store is.
func (s *Store) Snapshot(key object.Key) (*Snapshot, error) { return s.disk.Snapshot(key) }

// Lineage tells how far the store has come.
func (s *Store) Lineage() Lineage { return s.disk.Lineage() }

// Begun is a time that is not before any that earlier runs of this store have issued, and before all that this one does.
func (s *Store) Begun() causal.Time { return s.disk.Begun() }

// Condemn stops the node and leaves word that the store must not be used any more: the next start sets it aside.
func (s *Store) Condemn(reason error) { s.disk.Condemn(reason) }

// LoadMeta returns a fact that another package keeps beside the data, nil when there is none.
func (s *Store) LoadMeta(name string) ([]byte, error) { return s.disk.LoadMeta(name) }

// SaveMeta keeps a small fact beside the data. It is on disk when SaveMeta returns.
func (s *Store) SaveMeta(name string, value []byte) error { return s.disk.SaveMeta(name, value) }

// ChangeMeta keeps several facts and removes others, all or none. They are on disk when it returns.
func (s *Store) ChangeMeta(keep map[string][]byte, remove []string) error {
	return s.disk.ChangeMeta(keep, remove)
}

// EachMeta visits the facts whose names begin with a prefix, in the order of their names, up to the first error of visit.
func (s *Store) EachMeta(prefix string, visit func(name string, value []byte) error) error {
	return s.disk.EachMeta(prefix, visit)
}
