package hints

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Replayer delivers the hints of one store. Run works until its context ends. The other methods are safe for concurrent
// use, also before Run.
type Replayer struct {
	o       Options
	limiter throttle.RateLimiter
	stats   counters
	begun   int64         // Unix milliseconds
	wake    chan struct{} // signals that an owner may have reconnected

	mu     sync.Mutex // guards owners
	owners map[engine.Owner]*owner
}

// owner is the state of the replay to one node.
type owner struct {
	replaying bool
	began     time.Time // the last pass
	ring      uint64    // the ring version at the last pass; 0 after a failure
	retry     throttle.Backoff
	lastError string // empty if the last pass succeeded
}

type counters struct{ replayed, aged atomic.Uint64 }

// Stats count since the node started.
type Stats struct {
	// Replayed counts hints that an owner has acknowledged, and Aged those dropped for their age.
	Replayed, Aged uint64
}

// New returns a Replayer.
func New(o Options) *Replayer {
	r := &Replayer{o: o, begun: o.Now().UnixMilli(), wake: make(chan struct{}, 1), owners: map[engine.Owner]*owner{}}
	r.limiter.Rate = func() int64 { return o.Settings().Rate }
	return r
}

// Run replays hints, including those from before a restart, until ctx ends.
func (r *Replayer) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for ctx.Err() == nil {
		for _, o := range r.o.Store.HintStats().Owners {
			if r.begin(&o) {
				running.Go(func() { r.end(ctx, o.Owner, r.replay(ctx, o.Owner)) })
			}
		}
		select {
		case <-time.After(pollInterval):
		case <-r.wake:
		case <-ctx.Done():
		}
	}
}

// Returned replays the hints of a reconnected node at once, and resets its backoff.
func (r *Replayer) Returned(peer ring.NodeID) {
	r.mu.Lock()
	if o := r.owners[engine.Owner(peer)]; o != nil {
		o.retry.Reset()
	}
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// begin reports whether a pass over an owner's hints should start, and if so marks it as running.
func (r *Replayer) begin(stats *engine.OwnerStats) bool {
	table := r.o.Ring()
	maxAge := r.o.Settings().MaxAge
	aged := r.o.Now().Sub(stats.Oldest) >= maxAge
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.owners[stats.Owner]
	if o == nil {
		o = &owner{retry: throttle.Backoff{Min: retryMin, Max: retryMax}}
		r.owners[stats.Owner] = o
	}
	if o.replaying || o.retry.Left() > 0 {
		return false
	}
	// A fallback that becomes a primary can hold hints for itself. It is not a peer, and is always reachable.
	itself := stats.Owner == engine.Owner(r.o.Self)
	// Hints for a removed node may arrive at any time, from coordinators with an older ring.
	awaited := !itself && !isGone(table, ring.NodeID(stats.Owner)) && !r.o.Peers.Up(string(stats.Owner))
	expires := aged && time.Since(o.began) >= maxAge/expiryPasses
	if awaited && !expires && o.ring == table.Version() {
		return false
	}
	o.replaying, o.began, o.ring = true, time.Now(), table.Version()
	return true
}

// end records the outcome of a pass over an owner's hints.
func (r *Replayer) end(ctx context.Context, id engine.Owner, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.owners[id]
	o.replaying = false
	if ctx.Err() != nil {
		return
	}
	if errors.Is(err, errOtherRing) {
		o.retry.Reset() // gossip soon resolves that
	}
	pause := o.retry.Record(err)
	if err == nil {
		o.lastError = ""
		return
	}
	o.ring = 0 // some hints may still need reassigning
	o.lastError = err.Error()
	level := r.o.Logger.Warn
	if errors.Is(err, errGone) || errors.Is(err, errOtherRing) {
		level = r.o.Logger.Debug // transient, or logged elsewhere
	}
	level("hints could not be delivered, will retry", "owner", id, "after", pause, "error", err)
}

// Stats returns the current statistics.
func (r *Replayer) Stats() Stats {
	return Stats{Replayed: r.stats.replayed.Load(), Aged: r.stats.aged.Load()}
}

// Status is the state of the replay to one owner.
type Status struct {
	// Replaying means that its hints are being sent.
	Replaying bool
	// Retry is the time until the next attempt, or 0 if nothing has failed.
	Retry time.Duration
	// LastError is the error of the last pass, or empty.
	LastError string
}

// Status returns the state of the replay to an owner.
func (r *Replayer) Status(id engine.Owner) Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.owners[id]
	if o == nil {
		return Status{}
	}
	return Status{Replaying: o.replaying, Retry: o.retry.Left(), LastError: o.lastError}
}
