package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/mem"
)

// batch carries the commands of one Execute through the read, run and replicate phases. It is reference counted and
// pooled. References are held by Execute, by each request that awaits a response, and by the hedger.
type batch struct {
	c           *Coordinator
	settings    Settings
	done        func()
	resume      func() // b.ran, bound once
	lookedUp    func() // b.lookedUpLater, bound once
	refs        atomic.Int32
	parts       atomic.Int32 // refs, without the hedger's
	hedges      int          // the hedger's references, guarded by its lock
	state       atomic.Uint32
	maybeStale  bool        // the local store may miss writes that others have acknowledged
	writes      bool        // some command may write, or runs on hints: the batch must run on the shards
	atomic      bool        // some read is atomic, and so must run on the shards too
	refreshes   bool        // the commands do not run: see Coordinator.Refresh
	gated       bool        // the writes have entered the gate
	diskFull    atomic.Bool // a command was refused for lack of space, and will go to another node
	counted     bool        // counted in Coordinator.InFlight, under phase
	phase       uint32
	anyLate     atomic.Bool // a command was too late to run here, and will go to another node
	assignedIDs atomic.Bool // a command got its request id when it ran, so inDoubt misses its keys
	nearExpiry  atomic.Bool // the key of a follower read is close to its deadline

	mu sync.Mutex // guards the ops' tallies and outcomes, and the fields below
	// reading is set during the read phase. Read responses that arrive later are ignored.
	reading bool
	// open is the number of ops that the current phase still waits for.
	open     int
	ops      []op
	txn      *txn                     // runs in place of the ops; nil unless the batch is a transaction
	spareTxn *txn                     // kept for reuse
	changes  mem.Arena[engine.Change] // memory for ops on several keys
	names    mem.Strings              // of the commands' first keys
	planned  bool                     // the writes are counted in Coordinator.drains
	view     *engine.View             // the compared keys of a read-only batch
	tasks    []*engine.Task
	merges   []*merge
	stale    []staleReplica
	// viewStale is set if a replica has changes that are missing from view but have since reached the local store.
	viewStale bool
	// unconfirmed is set if a follower read was not confirmed.
	unconfirmed bool
	// anyMoved is set if an op is.
	anyMoved bool

	up           []peerState // cached at first use
	requests     pool[readRequest]
	deliveries   pool[delivery]
	hintRequests []*hintRequest // requests sent to fallbacks
	inDoubt      *inDoubtEntry  // the keys of commands with request ids; nil if there are none
	// begun is when replication started. lateAt is when replicas that have not acknowledged are replaced by fallbacks,
	// or zero for never.
	begun, lateAt time.Time
	arrival       time.Duration // transfer time of the largest delivery
	logEntry      batchLogRef
	delivered     map[*engine.Change]*deliveredHint // see txn_hints.go
}

// newBatch returns a batch with one reference, for Execute.
func (c *Coordinator) newBatch(n int, done func()) *batch {
	b := c.batches.Get().(*batch)
	b.settings, b.done = c.Settings(), done
	b.refs.Store(1)
	b.parts.Store(1)
	b.state.Store(batchExecuting)
	if n > cap(b.ops) {
		b.ops = make([]op, n)
	}
	b.ops = b.ops[:n]
	return b
}

// keptOps is the size of the largest batch that is pooled.
const keptOps = 512

// ref takes references.
func (b *batch) ref(n int32) {
	b.parts.Add(n)
	b.refs.Add(n)
}

// unref drops a reference taken by ref or newBatch.
func (b *batch) unref() {
	if b.parts.Add(-1) == 0 {
		b.settled()
		if b.refs.Load() > 1 && b.parts.Load() == 0 { // the hedger may have a reference, and no new request was sent
			b.c.hedger.forget(b)
		}
	}
	b.release()
}

// release decrements refs, for unref or the hedger, and recycles the batch at zero.
func (b *batch) release() {
	if b.refs.Add(-1) > 0 {
		return
	}
	b.closeView()
	if cap(b.ops) > keptOps {
		return
	}
	if b.txn != nil {
		b.txn.fn, b.txn.of = nil, nil
	}
	b.changes.Clear()
	clear(b.ops)
	clear(b.tasks)
	clear(b.merges)
	clear(b.stale)
	b.ops, b.tasks, b.merges, b.stale, b.up = b.ops[:0], b.tasks[:0], b.merges[:0], b.stale[:0], b.up[:0]
	b.diskFull.Store(false)
	b.anyLate.Store(false)
	b.nearExpiry.Store(false)
	b.done, b.txn, b.writes, b.reading, b.viewStale, b.open = nil, nil, false, false, false, 0
	b.atomic, b.unconfirmed, b.refreshes, b.gated, b.anyMoved = false, false, false, false, false
	b.hintRequests, b.begun, b.lateAt, b.arrival, b.logEntry = nil, time.Time{}, time.Time{}, 0, batchLogRef{}
	b.requests.recycle((*readRequest).clear)
	b.deliveries.recycle((*delivery).clear)
	b.c.batches.Put(b)
}

func (b *batch) closeView() {
	if b.view != nil {
		b.view.Close()
		b.view = nil
	}
}

// pool holds the requests of a batch, which are reused with it.
type pool[T any] struct {
	all  []*T
	used int
}

func (p *pool[T]) next() *T {
	if p.used == len(p.all) {
		p.all = append(p.all, new(T))
	}
	p.used++
	return p.all[p.used-1]
}

func (p *pool[T]) recycle(clean func(*T)) {
	for _, t := range p.all[:p.used] {
		clean(t)
	}
	p.used = 0
}

// States of a batch. If it finishes before Execute returns, Execute returns true; otherwise done is called.
const (
	batchExecuting uint32 = iota
	batchWaiting
	batchFinished
)

// detach ends the call that has started the batch. It returns true if that has finished; otherwise done is called.
func (b *batch) detach() bool {
	if b.state.CompareAndSwap(batchExecuting, batchWaiting) {
		return false // the batch may be recycled from here on
	}
	b.unref()
	return true
}

// decided counts down the ops of the current phase and reports whether that was the last. mu must be held.
func (b *batch) decided() bool {
	b.open--
	return b.open == 0
}
