package coordinator

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine/object"
)

// This file is the key lock table of one node. It orders transactions, which lock several keys at once, and plain
// commands, which pass through the same queues. It knows nothing of stores or messages.
//
// A request joins the wait queues of all its keys atomically, and is granted when it is at the head of each. So there
// is no deadlock within a node. Deadlocks across nodes are avoided by wait-die: a transaction that would wait for an
// older one is refused, releases its locks on other nodes, and retries with its original timestamp. The oldest is never
// refused. Waiting behind commands counts as waiting for the transactions that those commands wait for.

// LockID identifies a transaction by its start timestamp and the node that runs it. Try counts its retries.
type LockID struct {
	Began uint64
	Node  string
	Try   uint32
	// InOrder means that the keys are of one replica group, and that the transaction holds none of a later one.
	InOrder bool
}

// Before reports whether id is the older transaction.
func (id LockID) Before(other LockID) bool {
	return id.Began < other.Began || (id.Began == other.Began && id.Node < other.Node)
}

// lockWaiter is the entry of a transaction, or of a batch of commands, in the wait queues of its keys.
type lockWaiter struct {
	id      LockID // zero for commands
	keys    []object.Key
	grant   func()   // called when the request is granted
	ended   []func() // see OnRelease
	blocked int      // number of queues in which it is not at the head
	// age is what wait-die compares a later transaction with: this transaction's id or, for commands, the id of the
	// oldest transaction they wait for. A batch of commands links the queues of all its keys.
	age LockID
}

// LockTable holds the wait queues of one node. It is safe for concurrent use.
type LockTable struct {
	active atomic.Int32 // requests that are waiting or granted

	mu      sync.Mutex // guards the fields below
	queues  map[object.Key][]*lockWaiter
	txns    map[LockID]*lockWaiter
	inOrder int // how many of those have LockID.InOrder
}

// Busy reports whether any key is locked. It is a single atomic load.
func (t *LockTable) Busy() bool { return t.active.Load() > 0 }

// Has reports whether one of some keys is locked.
func (t *LockTable) Has(keys iter.Seq[object.Key]) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key := range keys {
		if t.queues[key] != nil {
			return true
		}
	}
	return false
}

// Contains reports whether a transaction holds or awaits locks.
func (t *LockTable) Contains(id LockID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.txns[id] != nil
}

// AnyInOrder reports whether a transaction with LockID.InOrder holds or awaits a lock.
func (t *LockTable) AnyInOrder() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.inOrder > 0
}

// Acquire enqueues a transaction for its keys, which must be distinct. granted is called when it holds all locks,
// possibly before Acquire returns. If the transaction would wait for an older one, Acquire returns false without
// enqueuing it, unless alwaysWait is set.
func (t *LockTable) Acquire(id LockID, keys []object.Key, alwaysWait bool, granted func()) bool {
	t.mu.Lock()
	if !alwaysWait && t.hasOlder(id, keys) {
		t.mu.Unlock()
		return false
	}
	req := &lockWaiter{id: id, age: id, keys: keys, grant: granted}
	if t.txns == nil {
		t.txns = map[LockID]*lockWaiter{}
	}
	t.txns[id] = req
	t.active.Add(1)
	if id.InOrder {
		t.inOrder++
	}
	first := t.enqueue(req)
	t.mu.Unlock()
	if first {
		granted()
	}
	return true
}

// AddKeys is Acquire for a transaction that has acquired no keys. It also returns false if that has been released.
func (t *LockTable) AddKeys(id LockID, keys []object.Key, granted func()) bool {
	t.mu.Lock()
	req := t.txns[id]
	if req == nil || t.hasOlder(id, keys) {
		t.mu.Unlock()
		return false
	}
	req.keys, req.grant = keys, granted
	first := t.enqueue(req)
	t.mu.Unlock()
	if first {
		granted()
	}
	return true
}

// hasOlder reports whether a transaction would wait for an older one. mu must be held.
func (t *LockTable) hasOlder(id LockID, keys []object.Key) bool {
	return slices.ContainsFunc(keys, func(key object.Key) bool {
		return slices.ContainsFunc(t.queues[key], func(other *lockWaiter) bool { return other.age.Before(id) })
	})
}

// Pass enqueues a batch of commands if any of its keys is locked, and returns false otherwise. pass is called when the
// batch is at the head of all queues. The batch leaves the queues when pass returns, so the commands must have started
// by then.
func (t *LockTable) Pass(keys iter.Seq[object.Key], pass func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	var oldest *lockWaiter
	for key := range keys {
		for _, other := range t.queues[key] {
			if oldest == nil || other.age.Before(oldest.age) {
				oldest = other
			}
		}
	}
	if oldest == nil {
		return false
	}
	req := &lockWaiter{age: oldest.age, grant: pass}
	for key := range keys {
		if !slices.Contains(req.keys, key) {
			req.keys = append(req.keys, key)
		}
	}
	t.active.Add(1)
	t.enqueue(req)
	return true
}

// enqueue appends a request to its queues and reports whether it is at the head of all. mu must be held.
func (t *LockTable) enqueue(req *lockWaiter) bool {
	if t.queues == nil {
		t.queues = map[object.Key][]*lockWaiter{}
	}
	for _, key := range req.keys {
		queue := t.queues[key]
		if len(queue) > 0 {
			req.blocked++
		}
		t.queues[key] = append(queue, req)
	}
	return req.blocked == 0
}

// Release releases a transaction's locks or cancels its wait. It does nothing for an unknown id.
func (t *LockTable) Release(id LockID) {
	t.mu.Lock()
	req := t.txns[id]
	delete(t.txns, id)
	if req != nil && id.InOrder {
		t.inOrder--
	}
	t.mu.Unlock()
	if req == nil {
		return
	}
	for _, f := range req.ended {
		f()
	}
	t.release(req)
}

// OnRelease calls f when a transaction's locks are released, or at once if it has none.
func (t *LockTable) OnRelease(id LockID, f func()) {
	t.mu.Lock()
	req := t.txns[id]
	if req != nil {
		req.ended = append(req.ended, f)
	}
	t.mu.Unlock()
	if req == nil {
		f()
	}
}

// ReleaseNode calls Release for all transactions of a node.
func (t *LockTable) ReleaseNode(node string) {
	t.mu.Lock()
	var gone []LockID
	for id := range t.txns {
		if id.Node == node {
			gone = append(gone, id)
		}
	}
	t.mu.Unlock()
	for _, id := range gone {
		t.Release(id)
	}
}

// release removes a request and grants those that it blocked. Batches of commands are released in turn as soon as their
// callback returns.
func (t *LockTable) release(req *lockWaiter) {
	for ended := []*lockWaiter{req}; len(ended) > 0; ended = ended[1:] {
		for _, other := range t.dequeue(ended[0]) {
			other.grant()
			if other.id == (LockID{}) {
				ended = append(ended, other)
			}
		}
	}
}

// dequeue removes a request from its queues and returns the requests that this unblocks.
func (t *LockTable) dequeue(req *lockWaiter) (next []*lockWaiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.active.Add(-1)
	for _, key := range req.keys {
		queue := t.queues[key]
		at := slices.Index(queue, req)
		queue = slices.Delete(queue, at, at+1)
		if len(queue) == 0 {
			delete(t.queues, key)
			continue
		}
		t.queues[key] = queue
		if at > 0 {
			continue
		}
		queue[0].blocked--
		if queue[0].blocked == 0 {
			next = append(next, queue[0])
		}
	}
	return next
}
