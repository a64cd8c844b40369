package apply

import (
	"sync"
)

// Waiting are reads, or steps, that have come while the appliers were held.
type Waiting[T any] struct {
	mu    sync.Mutex // guards both below
	queue []T
	spare []T
}

// some reports whether any wait.
func (h *Waiting[T]) some() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.queue) > 0
}

// Add queues one while the appliers are held, and reports whether it is. As for a shard, that is looked at under the lock.
func (h *Waiting[T]) Add(one T, s *Appliers) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.held.Load() == 0 {
		return false
	}
	h.queue = append(h.queue, one)
	return true
}

// Take returns all that wait, for GiveBack to follow.
func (h *Waiting[T]) Take() []T {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.queue
	h.queue, h.spare = h.spare[:0], nil
	return all
}

// GiveBack ends the use of what Take has returned.
func (h *Waiting[T]) GiveBack(all []T) {
	clear(all)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spare = all[:0]
}
