package engine

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// SetBacklog sets the size in bytes of the backlog, which keeps recent deltas of collections in rows for replicas that
// miss some. The default, 0, disables it.
func (s *Store) SetBacklog(bytes int64) {
	s.shards.EnableBacklog(bytes > 0)
	all := s.shards.Batches()
	for _, b := range all {
		b.Backlog.Resize(bytes / int64(len(all)))
	}
}

// BacklogSize returns the bytes that the backlog holds.
func (s *Store) BacklogSize() (n int64) {
	for _, b := range s.shards.Batches() {
		n += b.Backlog.Size()
	}
	return n
}

// DeltasSince returns the encoded deltas of a collection in rows that a replica with context seen misses, in the order
// to apply them. It stops at about limit bytes, so the replica may miss more. ok is false if the backlog cannot tell,
// and the replica needs the whole object.
func (s *Store) DeltasSince(key object.Key, seen causal.Context, limit int) (deltas [][]byte, ok bool) {
	own, err := s.Get(key)
	if err != nil || own == nil || own.Outline == nil {
		return nil, false
	}
	return s.shards.Batch(key.Slot()).Backlog.Since(key, seen, own.Context, limit)
}
