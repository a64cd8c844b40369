package antientropy

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Repairer keeps this node's replicas in sync with its peers'. Run works until its context ends. The other methods are
// safe for concurrent use, also before Run.
type Repairer struct {
	o       Options
	view    View
	limiter throttle.RateLimiter
	shared  sharedSlots
	stats   counters
	paused  atomic.Bool
	// returned counts peer reconnects. A node that restarted may have lost state that it reported earlier.
	returned atomic.Uint64
	wake     chan struct{} // signals that there may be work

	mu    sync.Mutex // guards the fields below
	peers map[ring.NodeID]*peer
	run   *run           // the latest manual repair, or nil
	held  [reasons]int64 // tombstones held back in the last reaping pass
}

// New returns a Repairer.
func New(o Options) *Repairer {
	o.ReapPause = cmp.Or(o.ReapPause, reapPause)
	r := &Repairer{o: o, view: storeView{o.Store}, wake: make(chan struct{}, 1), peers: map[ring.NodeID]*peer{}}
	r.shared.self = o.Self
	r.limiter.Rate = r.rate
	return r
}

// Run repairs until ctx ends.
func (r *Repairer) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { r.exchangeLoop(ctx) })
	running.Go(func() { r.verifyLoop(ctx) })
	running.Go(func() { r.reapLoop(ctx) })
	running.Wait()
}

// Pause suspends or resumes the work that this node initiates, like a Rate of 0. It does not persist across restarts.
func (r *Repairer) Pause(paused bool) {
	r.paused.Store(paused)
	r.notify()
}

func (r *Repairer) rate() int64 {
	if r.paused.Load() {
		return 0
	}
	return r.o.Settings().Rate
}

// Touch schedules a prompt exchange of slots with a peer, after a failure that may have made them diverge.
func (r *Repairer) Touch(slots *engine.SlotSet, peer ring.NodeID) {
	r.mu.Lock()
	p := r.peer(peer)
	p.touch(slots)
	p.missedAt = time.Now()
	r.mu.Unlock()
	r.notify()
}

// Returned schedules a prompt exchange of all shared slots with a peer that has reconnected, and resets its backoff.
func (r *Repairer) Returned(peer ring.NodeID) {
	r.returned.Add(1)
	r.mu.Lock()
	p := r.peer(peer)
	p.touch(nil)
	p.resetBackoff()
	p.waiting, p.missedAt, p.ahead = time.Now(), time.Now(), true
	r.mu.Unlock()
	r.notify()
}

// FellBehind schedules a prompt exchange of all shared slots with each peer, after this node may have missed writes.
func (r *Repairer) FellBehind() {
	shared := r.shared.with(r.o.Ring())
	r.mu.Lock()
	for id := range shared {
		p := r.peer(id)
		p.touch(nil)
		p.ahead = true
	}
	r.mu.Unlock()
	r.notify()
}

// Ahead reports whether a peer may have writes that this node has missed, and no exchange has brought them yet.
func (r *Repairer) Ahead(peer ring.NodeID) bool {
	_, shares := r.shared.with(r.o.Ring())[peer]
	r.mu.Lock()
	defer r.mu.Unlock()
	return shares && r.peer(peer).ahead
}

// Unrepaired reports whether a peer may have missed a write since some time, and no exchange has made up for that yet.
func (r *Repairer) Unrepaired(peer ring.NodeID, since time.Time) bool {
	_, shares := r.shared.with(r.o.Ring())[peer]
	r.mu.Lock()
	defer r.mu.Unlock()
	return shares && r.peer(peer).missedAt.After(since)
}

func (r *Repairer) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// peer returns the state of a peer. r.mu must be held.
func (r *Repairer) peer(id ring.NodeID) *peer {
	p := r.peers[id]
	if p == nil {
		p = &peer{retry: throttle.Backoff{Min: retryMin, Max: retryMax}}
		r.peers[id] = p
	}
	return p
}
