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

// resume is start for work that must run even after stop, because somebody waits for it. If it uses the store, it must
// be between enter and leave.
func (w *workers) resume(f func()) {
	if started := w.start(f); !started {
		go f()
	}
}

// enter makes stop wait for a call of leave. After stop, it reports false instead.
func (w *workers) enter() bool {
	w.mu.RLock()
	defer w.mu.RUnlock()
	if !w.stopped {
		w.all.Add(1)
	}
	return !w.stopped
}

func (w *workers) leave() { w.all.Done() }

// await starts an operation, and blocks until it has a result.
func await[T any](start func(done func(T))) T {
	result := make(chan T, 1)
	start(func(v T) { result <- v })
	return <-result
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

// take empties the queue, which continues in the memory of an earlier result. If it was empty, the consumer must end.
func (m *mailbox[T]) take(used []T) (items []T) {
	clear(used)
	m.mu.Lock()
	defer m.mu.Unlock()
	items, m.items, m.active = m.items, used[:0], len(m.items) > 0
	return items
}

// inlineRounds is how many batches a consumer takes on its caller's goroutine. That is usually an event loop, and other
// loops could keep the queue from ever being empty.
const inlineRounds = 16

// consume passes some batches to run. If it returns another, the caller must have a goroutine call consumeAll.
func (m *mailbox[T]) consume(run func([]T)) (rest []T) {
	rest = m.take(nil)
	for round := 0; len(rest) > 0 && round < inlineRounds; round++ {
		run(rest)
		rest = m.take(rest)
	}
	return rest
}

func (m *mailbox[T]) consumeAll(batch []T, run func([]T)) {
	for ; len(batch) > 0; batch = m.take(batch) {
		run(batch)
	}
}

// busy reports whether the consumer runs.
func (m *mailbox[T]) busy() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.active
}

func (m *mailbox[T]) empty() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.items) == 0
}

// moveTo empties the queue into a list, for a consumer that is told of every item.
func (m *mailbox[T]) moveTo(list []T) []T {
	m.mu.Lock()
	defer m.mu.Unlock()
	list = append(list, m.items...)
	clear(m.items)
	m.items = m.items[:0]
	return list
}
