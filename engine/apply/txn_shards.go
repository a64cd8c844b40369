package apply

import (
	"slices"

	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// A commit group waits for shards only before it runs, and in ascending order, so transactions cannot deadlock. A
// dynamic transaction takes further shards while it runs, if they are idle. Otherwise it runs once more, with all.

// shardSet is the shards that a transaction needs.
type shardSet struct {
	all    *Shards
	list   []*shard
	holder *commitGroup // of the current run of a dynamic transaction; nil if that is optimistic
}

// declare starts the set with what a transaction knows in advance.
func (s *shardSet) declare(all *Shards, tx *Txn) {
	s.all, s.list = all, s.list[:0]
	if tx.Part == nil && !tx.sequence && len(all.shards) > 1 {
		for key := range tx.Tasks[0].Func.(txn.Keyed).Keys {
			s.list = withShard(s.list, all.shard(key.Slot()))
		}
		return
	}
	for _, t := range tx.Tasks {
		s.list = withShard(s.list, all.shard(t.Slot))
	}
}

// Acquire implements txn.Shards.
func (s *shardSet) Acquire(slot object.Slot) bool {
	switch sh, g := s.all.shard(slot), s.holder; {
	case g == nil:
		s.list = withShard(s.list, sh)
	case slices.Contains(g.shards, sh):
	case sh.tryAcquire():
		g.shards = append(g.shards, sh)
	default:
		s.list = append(s.list[:0], s.all.shards...)
		return false
	}
	return true
}

func withShard(list []*shard, sh *shard) []*shard {
	if slices.Contains(list, sh) {
		return list
	}
	return append(list, sh)
}

// tryAcquire is acquire for a group that cannot wait.
func (sh *shard) tryAcquire() bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	idle := !sh.draining && !sh.dead
	sh.draining = sh.draining || idle
	return idle
}

// acquire takes the shard for a commit group. It returns nil on immediate success, and otherwise a channel that is
// closed when the shard is handed over.
func (sh *shard) acquire() <-chan struct{} {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.draining && !sh.dead {
		free := make(chan struct{})
		sh.acquiring = append(sh.acquiring, free)
		return free
	}
	sh.draining = true
	return nil
}

// yield hands the shard to the next waiting commit group, and reports whether there is one. mu must be held.
func (sh *shard) yield() bool {
	if len(sh.acquiring) == 0 {
		return false
	}
	close(sh.acquiring[0])
	sh.acquiring = sh.acquiring[1:]
	return true
}

// relinquish undoes acquire. The queue and the waiting groups take turns, so that neither starves.
func (sh *shard) relinquish() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch {
	case !sh.dead && !sh.idle():
		go sh.drain(-1)
	case !sh.yield():
		sh.draining = false
	}
}
