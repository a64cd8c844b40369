package coordinator

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// A transaction writes hints for the keys of which its node is no primary. The primaries get these changes at once, so
// their acknowledgements release the hints. Replay is throttled, and could not keep up with clients.

// hintReleaseDelay keeps a hint for the transactions that have read a primary before it had the change.
const hintReleaseDelay = 100 * time.Millisecond

// maxUnsyncedAge is the age of the oldest write that is released on an acknowledgement without a sync. It is what a
// power failure may cost. A hint with an older write is left to the replay.
const maxUnsyncedAge = time.Second

// deliveredHint is a change of a hint, with the owners that have acknowledged it.
type deliveredHint struct {
	engine.Task
	change engine.Change
	owners []engine.Owner
}

// Run releases the hint from those owners, unless it has changed again.
func (h *deliveredHint) Run(access *engine.Access) {
	digest := h.change.Object().Context.Digest()
	hint := access.Hint(h.change.Key)
	if hint == nil {
		return
	}
	for _, debt := range hint.Debts {
		if slices.Contains(h.owners, debt.Owner) && access.Now()-debt.Since <= maxUnsyncedAge.Milliseconds() {
			access.AckHint(h.change.Key, debt.Owner, digest)
		}
	}
}

// noteDelivered records that a primary has a change of an op. mu must be held.
func (b *batch) noteDelivered(item deliveryItem, peer ring.NodeID) {
	if b.txn == nil || item.op.FallbackFor == nil {
		return
	}
	if b.delivered == nil {
		b.delivered = map[*engine.Change]*deliveredHint{}
	}
	h := b.delivered[item.change]
	if h == nil {
		h = &deliveredHint{change: *item.change}
		h.Slot, h.Func = item.op.Slot, h
		b.delivered[item.change] = h
	}
	h.owners = append(h.owners, engine.Owner(peer))
}

// releaseHints is called when no request of the batch is in flight. A hint that it does not release is replayed.
func (b *batch) releaseHints() {
	if b.delivered == nil {
		return
	}
	c, tasks := b.c, make([]*engine.Task, 0, len(b.delivered))
	for _, h := range b.delivered {
		tasks = append(tasks, &h.Task)
	}
	b.delivered = nil
	time.AfterFunc(hintReleaseDelay, func() { c.running.do(func() { c.Store.Run(tasks...) }) })
}
