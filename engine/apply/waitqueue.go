package apply

import (
	"sync"
)

// WaitQueue holds the reads or transactions submitted while the shards are held.
type WaitQueue[T any] struct {
	mu    sync.Mutex // guards the fields below
	queue []T
	spare []T
}

// nonEmpty reports whether anything is queued.
func (h *WaitQueue[T]) nonEmpty() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.queue) > 0
}

// Add queues an item if the shards are held, and reports whether it did. Like a shard, it checks that under its lock.
func (h *WaitQueue[T]) Add(one T, s *Shards) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.held.Load() == 0 {
		return false
	}
	h.queue = append(h.queue, one)
	return true
}

// Take removes and returns all queued items. The caller must pass them to Recycle.
func (h *WaitQueue[T]) Take() []T {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.queue
	h.queue, h.spare = h.spare[:0], nil
	return all
}

// Recycle returns the slice from Take for reuse.
func (h *WaitQueue[T]) Recycle(all []T) {
	clear(all)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spare = all[:0]
}
