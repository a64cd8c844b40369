package replication

import (
	"cmp"
	"container/heap"

	"github.com/kindredkv/kindred/engine/changelog"
)

// queued is a record that waits to be sent.
type queued struct {
	changelog.Record
	read     bool   // it is the result of reading a stale key
	readyAt  uint64 // the round after which it may be sent
	sequence uint64
}

// rank orders records of one time: a write, then a read that includes it, then what stores report of it.
func (q *queued) rank() int {
	switch {
	case q.read:
		return 1
	case q.Kind == changelog.Write:
		return 0
	default:
		return 2
	}
}

// size estimates the memory of a record from a log. Reads do not count, because they cannot be shed.
func (q *queued) size() (n int) {
	const overhead = 128
	for i := range q.Changes {
		if !q.read {
			n += overhead + len(q.Changes[i].Key.Name) + len(q.Changes[i].Effect)
		}
	}
	return n
}

// queue holds records, the earliest first.
type queue struct {
	records  recordHeap
	bytes    int
	sequence uint64
}

func (q *queue) push(r *queued) {
	q.sequence++
	r.sequence = q.sequence
	q.bytes += r.size()
	heap.Push(&q.records, r)
}

// first is nil when the queue is empty.
func (q *queue) first() *queued {
	if len(q.records) == 0 {
		return nil
	}
	return q.records[0]
}

func (q *queue) pop() *queued {
	r := heap.Pop(&q.records).(*queued)
	q.bytes -= r.size()
	return r
}

type recordHeap []*queued

func (h recordHeap) Len() int      { return len(h) }
func (h recordHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *recordHeap) Push(r any)   { *h = append(*h, r.(*queued)) }

func (h recordHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	if a.Time != b.Time {
		return a.Time < b.Time
	}
	return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.sequence, b.sequence)) < 0
}

func (h *recordHeap) Pop() any {
	last := len(*h) - 1
	r := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return r
}
