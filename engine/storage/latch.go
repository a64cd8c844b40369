package storage

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// latch is a mutex that background work can hand over to a command.
type latch struct {
	sync.Mutex
	waiting atomic.Int32
}

// Lock takes the latch.
func (l *latch) Lock() {
	if !l.TryLock() {
		l.waiting.Add(1)
		l.Mutex.Lock()
		l.waiting.Add(-1)
	}
}

// handOver is Unlock for a goroutine that has more work. The runtime queues a woken waiter behind it, and on a busy
// machine another thread takes milliseconds to steal that. So the waiter gets this thread.
func (l *latch) handOver() {
	l.Unlock()
	if l.waiting.Load() > 0 {
		runtime.Gosched()
	}
}
