package serial

import (
	"sync"
	"sync/atomic"
)

// workers runs functions on goroutines. It reuses some, because growing a new stack costs about as much as a command.
type workers struct {
	handoff chan func() // to an idle goroutine
	idle    atomic.Int32
	all     sync.WaitGroup

	mu      sync.RWMutex // guards stopped
	stopped bool
}

const maxIdleWorkers = 128

// start runs f on another goroutine. After stop, it reports false instead.
func (w *workers) start(f func()) bool {
	w.mu.RLock()
	defer w.mu.RUnlock()
	if w.stopped {
		return false
	}
	select {
	case w.handoff <- f:
	default:
		w.all.Go(func() {
			for ; f != nil; f = w.next() {
				f()
			}
		})
	}
	return true
}

// next waits for another function. It returns nil if the goroutine is to end.
func (w *workers) next() func() {
	defer w.idle.Add(-1)
	if idle := w.idle.Add(1); idle > maxIdleWorkers {
		return nil
	}
	return <-w.handoff
}

// stop waits for all functions.
func (w *workers) stop() {
	w.mu.Lock()
	if !w.stopped {
		close(w.handoff)
	}
	w.stopped = true
	w.mu.Unlock()
	w.all.Wait()
}

// mailbox is a queue whose consumer runs only while there is work.
type mailbox[T any] struct {
	mu     sync.Mutex // guards the fields below
	items  []T
	active bool
}

// add queues an item, and reports whether the caller must start the consumer.
func (m *mailbox[T]) add(item T) (first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.items, first, m.active = append(m.items, item), !m.active, true
	return first
}

// take empties the queue. If it was empty, the consumer must end, unless it is busy with earlier items.
func (m *mailbox[T]) take(busy bool) (items []T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	items, m.items, m.active = m.items, nil, busy || len(m.items) > 0
	return items
}
