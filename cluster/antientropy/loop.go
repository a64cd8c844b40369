package antientropy

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// job is a scheduled exchange.
type job struct {
	peer  ring.NodeID
	slots *engine.SlotSet
	// whole means that slots holds all slots shared with the peer.
	whole bool
	// thorough disables the skipping of busy buckets.
	thorough bool

	// The outcome:
	busy       time.Duration   // time spent on comparison requests, by both nodes
	productive bool            // enough keys were repaired, relative to those compared
	failure    error           // the first of repairs, after which only deletes are repaired
	skipped    *engine.SlotSet // slots with skipped buckets
	refused    uint64          // keys that either node has refused for clock drift
	rejected   bool            // the peer has refused some of those
	noSpace    error           // set if a large key was left out for lack of space
}

// exchangeLoop runs one exchange at a time. Manual repairs come first, then touched slots, then periodic exchanges.
func (r *Repairer) exchangeLoop(ctx context.Context) {
	periodicAt := time.Now().Add(jittered(roundPause))
	for {
		if r.limiter.Wait(ctx) != nil {
			return
		}
		if run := r.startedRun(); run != nil {
			r.work(ctx, run)
			continue
		}
		j, at := r.nextTouched()
		if j == nil && !time.Now().Before(periodicAt) {
			periodicAt = time.Now().Add(jittered(roundPause))
			j = r.nextPeriodic()
		}
		if j == nil {
			if !at.IsZero() && at.Before(periodicAt) {
				r.await(ctx, time.Until(at))
			} else {
				r.await(ctx, time.Until(periodicAt))
			}
			if ctx.Err() != nil {
				return
			}
			continue
		}
		if r.hintsPending(ctx, j.peer) {
			r.postpone(j)
			continue
		}
		_ = r.do(ctx, j) // do has recorded any failure
	}
}

// await sleeps for d, or until there may be work.
func (r *Repairer) await(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-r.wake:
	case <-ctx.Done():
	}
}

// jittered returns a random duration between 0.5 and 1.5 times d.
func jittered(d time.Duration) time.Duration { return d/2 + rand.N(d) }

// nextTouched returns an exchange of touched slots that is ready to run. If there is none, at is when one may be ready,
// or zero for never.
func (r *Repairer) nextTouched() (j *job, at time.Time) {
	shared := r.shared.with(r.o.Ring())
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for id, set := range shared {
		p := r.peer(id)
		if p.touchedAt.IsZero() || !r.o.Peers.Up(string(id)) {
			continue // its slots are touched when it reconnects
		}
		deadline := p.touchedAt.Add(touchPause)
		if deadline.Before(p.retryAt) {
			deadline = p.retryAt
		}
		if !deadline.After(now) && r.awaitsHints(id, p, now) {
			deadline = now.Add(hintPollInterval)
		}
		if deadline.After(now) {
			if at.IsZero() || deadline.Before(at) {
				at = deadline
			}
			continue
		}
		taken := p.take(set)
		p.touched, p.touchedAt = engine.SlotSet{}, time.Time{} // the remainder is not shared
		if isEmpty(taken) {
			continue
		}
		return &job{peer: id, slots: taken, whole: *taken == *set, thorough: p.overdue()}, at
	}
	return nil, at
}

// nextPeriodic returns an exchange with the eligible peer that has waited longest, or nil.
func (r *Repairer) nextPeriodic() *job {
	shared := r.shared.with(r.o.Ring())
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	var next ring.NodeID
	for id := range shared {
		p := r.peer(id)
		if r.o.Peers.Up(string(id)) && !now.Before(p.retryAt) && !r.awaitsHints(id, p, now) &&
			(next == "" || p.tried.Before(r.peer(next).tried)) {
			next = id
		}
	}
	if next == "" {
		return nil
	}
	p := r.peer(next)
	p.tried = now
	return &job{peer: next, slots: shared[next], whole: true, thorough: p.overdue()}
}

// do runs an exchange and records its outcome.
func (r *Repairer) do(ctx context.Context, j *job) error {
	err := r.exchange(ctx, j)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peer(j.peer)
	if err != nil {
		p.touch(j.slots)
		p.fail(err)
		r.stats.failed.Add(1)
		level := r.o.Logger.Warn
		if errors.Is(err, errPeerGone) || errors.Is(err, ErrNotShared) {
			level = r.o.Logger.Debug // transient, or logged elsewhere
		}
		level("an exchange failed, will retry", "peer", j.peer, "error", err)
		return err
	}
	r.stats.exchanges.Add(1)
	p.succeed(j)
	if j.whole {
		p.lastRound = time.Now()
	}
	return nil
}
