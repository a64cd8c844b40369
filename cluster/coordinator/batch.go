package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/mem"
)

// batch is the commands of one Execute on their way through ask, run and replicate. It is used again when nobody refers
// to it any more: its Execute, messages without an answer, and the hedger.
type batch struct {
	c        *Coordinator
	settings Settings
	done     func()
	resume   func() // b.ran, made once
	refs     atomic.Int32
	parts    atomic.Int32 // refs, without the hedger's
	hedges   int          // the hedger's references, guarded by its lock
	state    atomic.Uint32
	behind   bool        // this node may lack what others have acknowledged meanwhile
	writes   bool        // some command may change something, or runs on hints: it takes the applier
	atOnce   bool        // the same for a command that only reads
	short    atomic.Bool // a command was refused for want of room, and another node is to run it
	counted  bool        // as under way, in phase
	phase    uint32
	tardy    atomic.Bool // the same for an answer that came too late
	due      atomic.Bool // the key of a near read is about at its deadline

	mu sync.Mutex // guards the tallies and outcomes of the ops, merges, lags, and the rest
	// asking says that the batch is in its first step. An answer that comes later changes nothing.
	asking bool
	// open is how many ops the present step still waits for.
	open    int
	ops     []op
	step    *step                    // what runs in place of ops; nil in most
	spare   *step                    // the same, for reuse
	changes mem.Arena[engine.Change] // of ops on several keys
	planned bool                     // the writes are noted as planned: see drains
	view    *engine.View             // of the keys that were asked for, when the batch only reads
	tasks   []*engine.Task
	merges  []*merge
	lags    []lag
	// outrun says that a replica has more than view, and this store by now, too.
	outrun bool
	// far says that a near read was not confirmed.
	far bool

	up         []peerState // as of when the batch was planned
	questions  pool[question]
	deliveries pool[delivery]
	hintings   []*hinting // what went to fallbacks
	doubt      *doubt     // on the keys of marked commands; nil when there are none
	// begun is when changes went out, lateAt when a node that has not confirmed them is late and fallbacks may be
	// needed; zero for never.
	begun, lateAt time.Time
	arrival       time.Duration // of the largest of them
	entrusted     entrusted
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

// keptOps is the largest batch that is used again.
const keptOps = 512

// ref takes references.
func (b *batch) ref(n int32) {
	b.parts.Add(n)
	b.refs.Add(n)
}

// unref gives up a reference.
func (b *batch) unref() {
	if b.parts.Add(-1) == 0 {
		b.settled()
		if b.refs.Load() > 1 && b.parts.Load() == 0 { // the hedger may have a reference, and nothing new is under way
			b.c.hedger.forget(b)
		}
	}
	b.release()
}

// release gives up one of refs: a reference, or the hedger's.
func (b *batch) release() {
	if b.refs.Add(-1) > 0 {
		return
	}
	b.closeView()
	if cap(b.ops) > keptOps {
		return
	}
	if b.step != nil {
		b.step.body, b.step.of = nil, nil
	}
	b.changes.Clear()
	clear(b.ops)
	clear(b.tasks)
	clear(b.merges)
	clear(b.lags)
	b.ops, b.tasks, b.merges, b.lags, b.up = b.ops[:0], b.tasks[:0], b.merges[:0], b.lags[:0], b.up[:0]
	b.short.Store(false)
	b.tardy.Store(false)
	b.due.Store(false)
	b.done, b.step, b.writes, b.asking, b.outrun, b.open = nil, nil, false, false, false, 0
	b.atOnce, b.far = false, false
	b.hintings, b.begun, b.lateAt, b.arrival, b.entrusted = nil, time.Time{}, time.Time{}, 0, entrusted{}
	b.questions.recycle((*question).clear)
	b.deliveries.recycle((*delivery).clear)
	b.c.batches.Put(b)
}

func (b *batch) closeView() {
	if b.view != nil {
		b.view.Close()
		b.view = nil
	}
}

// pool is the messages of a batch, for reuse with it.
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

// A batch that finishes while Execute is still at work is reported by its result, later by done.
const (
	batchExecuting uint32 = iota
	batchWaiting
	batchFinished
)

// decided counts down the ops of the present step. It is called with mu held, and reports whether that was the last.
func (b *batch) decided() bool {
	b.open--
	return b.open == 0
}
