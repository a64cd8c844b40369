package antientropy

import (
	"context"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// A node that was down receives its hints before it is repaired. Otherwise the hinted keys would be found to differ and
// sent twice, just when that node is busiest. Neither side starts an exchange meanwhile: the hint holder checks its own
// store, and the recovering node sends kindHints.

// awaitsHints reports whether exchanges with a peer must still wait for the hints that this node holds for it.
func (r *Repairer) awaitsHints(id ring.NodeID, p *peer, now time.Time) bool {
	return !p.waiting.IsZero() && now.Sub(p.waiting) < maxHintWait && r.o.Store.HintsFor(engine.Owner(id)) > 0
}

func (r *Repairer) serveHints(from ring.NodeID) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.awaitsHints(from, r.peer(from), time.Now()) {
		return []byte{1}
	}
	return []byte{0}
}

// hintsPending asks a peer whether it is about to deliver hints to this node. A failed request counts as no.
func (r *Repairer) hintsPending(ctx context.Context, peer ring.NodeID) bool {
	response, err := r.call(ctx, peer, kindHints, nil)
	return err == nil && len(response) == 1 && response[0] == 1
}

// postpone reschedules an exchange.
func (r *Repairer) postpone(j *job) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peer(j.peer)
	p.touch(j.slots)
	p.retryAt = time.Now().Add(hintPollInterval)
}
