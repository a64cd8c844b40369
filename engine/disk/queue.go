package disk

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/zeebo/xxh3"
)

// queue has batches that are committed, and that Pebble has not got yet. A helper gives them to it in their order while
// the committer goes on. Finding the place of a random row in a memtable is a chain of waits for memory, and a second
// processor can do the waiting.
//
// A reader first has Pebble catch up, and does the work itself where the helper is late. So it sees what it would see
// without a queue. A process that is killed has the queued commits in recent.
//
// Only the holder of Disk.commit adds batches.
type queue struct {
	disk  *Disk
	start func(helper func()) // runs it as one of helpers

	helpers  sync.WaitGroup
	applying sync.Mutex // held while Pebble takes a batch

	mu      sync.Mutex // guards the four below
	waiting []*pebble.Batch
	rows    int // of waiting, as are bytes
	bytes   int
	helped  bool

	// Batches are numbered from 1. in is the last that was added, out the last that has left.
	in, out atomic.Uint64
	lost    atomic.Bool // one has left that Pebble did not take

	// changed has the last batch that changes a row of each class, and ranged the last that removes a range. They keep
	// 32 bits of its number.
	changed [rowClasses]atomic.Uint32
	ranged  atomic.Uint32

	walked atomic.Bool // a reader has had Pebble catch up since the last batch
	direct int         // how many more batches go past the queue for that; the committer's
}

const (
	// mostQueuedRows and mostQueuedBytes bound the queue, and so the wait of a reader. Beyond them the committer helps.
	mostQueuedRows, mostQueuedBytes = 2048, 1 << 20
	// directBatches go past the queue after a reader has had Pebble catch up. Taking turns with the helper is slower
	// than working alone.
	directBatches = 4
	// rowClasses is how many classes of rows there are, by the hash of their keys.
	rowClasses = 8 << 10
)

func classOf(key []byte) uint64 { return xxh3.Hash(key) % rowClasses }

// takes decides whether a batch without a sync is queued. logged is how many rows it has for the log only.
func (q *queue) takes(b *pebble.Batch, logged int) bool {
	least := q.disk.options.QueuedRows
	if least == 0 || !q.disk.opened.Load() || b.Len() > mostQueuedBytes/4 || b.Count() > mostQueuedRows/2 {
		return false
	}
	if q.walked.Load() {
		q.walked.Store(false)
		q.direct = directBatches
	}
	if q.direct > 0 {
		q.direct--
		return false
	}
	return int(b.Count())+logged >= least || q.out.Load() < q.in.Load()
}

// add takes a batch over, and returns an empty one in its place.
func (q *queue) add(b *pebble.Batch) (*pebble.Batch, error) {
	number := q.in.Load() + 1
	if err := q.note(b, uint32(number)); err != nil {
		return b, err
	}
	q.mu.Lock()
	q.waiting = append(q.waiting, b)
	q.rows, q.bytes = q.rows+int(b.Count()), q.bytes+b.Len()
	q.in.Store(number)
	needsHelper := !q.helped
	q.helped = true
	q.mu.Unlock()
	if needsHelper {
		q.start(q.help)
	}
	for q.full() {
		q.pass(q.out.Load() + 1)
	}
	return q.disk.db.NewBatch(), q.disk.outcome(nil)
}

// note notes the rows that a batch changes.
func (q *queue) note(b *pebble.Batch, number uint32) error {
	for ops := b.Reader(); ; {
		kind, key, _, ok, err := ops.Next()
		switch {
		case !ok:
			return err
		case kind == pebble.InternalKeyKindRangeDelete:
			q.ranged.Store(number)
		case kind != pebble.InternalKeyKindLogData:
			q.changed[classOf(key)].Store(number)
		}
	}
}

func (q *queue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.rows > mostQueuedRows || q.bytes > mostQueuedBytes
}

// help is the helper. It ends when the queue is empty.
func (q *queue) help() {
	for more := true; more; {
		q.pass(q.out.Load() + 1)
		q.mu.Lock()
		more = len(q.waiting) > 0
		q.helped = more
		q.mu.Unlock()
	}
}

// pass gives Pebble the next batch, unless the one with a number has left.
func (q *queue) pass(number uint64) {
	q.applying.Lock()
	defer q.applying.Unlock()
	if q.out.Load() >= number {
		return
	}
	b := q.next()
	if b == nil {
		return
	}
	taken := false
	defer func() { // Pebble may end the goroutine
		if !taken {
			q.lost.Store(true)
		}
		q.out.Add(1)
	}()
	if q.disk.Failed() {
		return
	}
	err := q.disk.db.Apply(b, pebble.NoSync)
	if taken = err == nil; taken {
		err = b.Close()
	}
	if err != nil {
		q.disk.Fail(fmt.Errorf("write: %w", err))
	}
}

// next takes the first batch out, nil when there is none.
func (q *queue) next() *pebble.Batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return nil
	}
	b := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	q.rows, q.bytes = q.rows-int(b.Count()), q.bytes-b.Len()
	return b
}

// catchUp returns when Pebble has all that was committed before the call.
func (q *queue) catchUp() error {
	for last := q.in.Load(); q.out.Load() < last; {
		q.pass(last)
	}
	return q.outcome()
}

// catchUpTo returns when Pebble has all that was committed of one row.
func (q *queue) catchUpTo(key []byte) error {
	if q.changes(key, q.out.Load()) {
		return q.catchUp()
	}
	return q.outcome()
}

// outcome tells a reader whether Pebble lacks a batch for good.
func (q *queue) outcome() error {
	if q.lost.Load() {
		return ErrFailed
	}
	return nil
}

// catchUpToWalk is catchUp for a reader of any rows.
func (q *queue) catchUpToWalk() error {
	if !q.walked.Load() {
		q.walked.Store(true)
	}
	return q.catchUp()
}

// changes reports whether a batch behind the one with a number may change a row.
func (q *queue) changes(key []byte, behind uint64) bool {
	after := func(number uint32) bool { return int32(number-uint32(behind)) > 0 }
	return q.in.Load() > behind && (after(q.changed[classOf(key)].Load()) || after(q.ranged.Load()))
}

// end returns when the helper has ended.
func (q *queue) end() { q.helpers.Wait() }
