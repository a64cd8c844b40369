package pipeline

import "sync"

// budget is a FIFO semaphore on the bytes of large batches that run concurrently, since each is copied several times:
// to the WAL, the cache and other nodes. A batch larger than the whole budget runs alone.
type budget struct {
	mu      sync.Mutex // guards what follows
	free    int64
	total   int64
	waiting []*budgetRequest
}

// budgetRequest is a waiting call of acquire.
type budgetRequest struct {
	bytes   int64
	granted chan struct{}
}

func newBudget(bytes int64) *budget { return &budget{free: bytes, total: bytes} }

// acquire blocks until the bytes are available, and returns the amount to pass to release.
func (b *budget) acquire(bytes int64) int64 {
	c := &budgetRequest{min(bytes, b.total), make(chan struct{})}
	b.mu.Lock()
	b.waiting = append(b.waiting, c)
	b.grant()
	b.mu.Unlock()
	<-c.granted
	return c.bytes
}

// release returns bytes to the budget.
func (b *budget) release(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free += bytes
	b.grant()
}

// grant wakes waiting batches in order while the budget lasts. mu must be held.
func (b *budget) grant() {
	for len(b.waiting) > 0 && b.waiting[0].bytes <= b.free {
		b.free -= b.waiting[0].bytes
		close(b.waiting[0].granted)
		b.waiting = b.waiting[1:]
	}
}
