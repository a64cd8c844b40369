package engine

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// SetBacklog sets the size in bytes of the backlog, which keeps recent deltas of large objects for replicas that
// miss some. The default, 0, disables it.
func (s *Store) SetBacklog(bytes int64) {
	s.base.KeepsBacklog.Store(bytes > 0)
	s.base.Backlog.Resize(bytes)
}

// DeltasSince returns the encoded deltas of a large object that a replica with context seen misses, in the order
// to apply them. It stops at about limit bytes, so the replica may miss more. ok is false if the backlog cannot tell,
// and the replica needs the whole object.
func (s *Store) DeltasSince(key object.Key, seen causal.Context, limit int) (deltas [][]byte, ok bool) {
	own, err := s.Peek(key)
	if err != nil || !own.HasTree() {
		return nil, false
	}
	deltas, ok = s.base.Backlog.Since(key, seen, own.Context, limit)
	err = s.db.Flush()
	return deltas, ok && err == nil
}
