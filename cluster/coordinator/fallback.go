package coordinator

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Sloppy quorums. Every change goes to N stores: for each primary that is down, the next reachable fallback gets a hint
// at once. While a command waits for its quorum, slow or lost nodes are replaced too. A fallback counts as one store
// however many primaries it replaces, and only once it has stored the hint.

// hintRequest asks one fallback to keep hints for some of the batch's commands.
type hintRequest struct {
	b       *batch
	peer    ring.NodeID
	ring    uint64 // the ring version that it was planned with
	message message
	items   []hintRequestItem
	changes int // in all items
	// answered and replaced are as in a delivery.
	answered, replaced bool
}

type hintRequestItem struct {
	op     *op
	owners []ring.NodeID
	// current and pending say in which tallies the fallback counts: those of the hint's owners.
	current, pending bool
}

// hintForDown sends an op's changes to fallbacks for the owners that are down. If there are too few fallbacks, the last
// keeps the hint for several owners.
func (o *op) hintForDown(hintRequests []*hintRequest) []*hintRequest {
	var chosen []ring.NodeID
	var owed [][]ring.NodeID
	covered := o.FallbackFor == nil // a coordinating fallback itself replaces the first
	for _, owner := range o.owners() {
		if owner == o.b.c.Self || o.b.isUp(owner) {
			continue
		}
		if !covered {
			covered = true
			continue
		}
		if id := o.nextFallback(); id != "" {
			chosen, owed = append(chosen, id), append(owed, []ring.NodeID{owner})
		} else if last := len(owed) - 1; last >= 0 {
			owed[last] = append(owed[last], owner)
		}
	}
	for i, id := range chosen {
		need := hintSpare
		if o.tally.State() == ring.TallyMissed || o.pendingTally.State() == ring.TallyMissed {
			need = hintRequired
		}
		hintRequests = o.addHint(hintRequests, id, owed[i], need)
	}
	return hintRequests
}

// replace sends an op's changes to the next fallback, as a hint for owners. mu must be held.
func (o *op) replace(hintRequests []*hintRequest, owners []ring.NodeID) []*hintRequest {
	if id := o.nextFallback(); id != "" {
		return o.addHint(hintRequests, id, owners, hintAwaited)
	}
	return hintRequests
}

// nextFallback returns the next reachable fallback, or "" if there is none or enough have been used.
func (o *op) nextFallback() ring.NodeID {
	for o.hints.next < len(o.fallbacks) && o.hints.used < 2*len(o.primaries) {
		id := o.fallbacks[o.hints.next]
		o.hints.next++
		if id != o.b.c.Self && o.b.isUp(id) && !slices.Contains(o.future, id) {
			o.hints.used++
			return id
		}
	}
	return ""
}

// addHint adds the changes of an op to the request to a fallback.
func (o *op) addHint(hintRequests []*hintRequest, id ring.NodeID, owners []ring.NodeID, need hintNeed) []*hintRequest {
	wholes := make([][]byte, len(o.Changes))
	for j := range o.Changes {
		wholes[j] = o.b.c.hintOf(&o.Changes[j], need)
		if wholes[j] == nil {
			return hintRequests
		}
	}
	version := o.table.Version()
	i := slices.IndexFunc(hintRequests, func(h *hintRequest) bool { return h.peer == id && h.ring == version })
	if i < 0 {
		i = len(hintRequests)
		hintRequests = append(hintRequests, &hintRequest{b: o.b, peer: id, ring: version})
		o.b.hintRequests = append(o.b.hintRequests, hintRequests[i])
	}
	h := hintRequests[i]
	item := hintRequestItem{op: o, owners: owners}
	for _, owner := range owners {
		item.current = item.current || slices.Contains(o.primaries, owner)
		item.pending = item.pending || slices.Contains(o.future, owner)
	}
	for j := range o.Changes {
		key := o.Changes[j].Key
		h.message.hint(key, owners, wholes[j], o.effect(id, key, o.piggyback(id, key, wholes[j])))
	}
	h.items = append(h.items, item)
	h.changes += len(o.Changes)
	if item.current {
		o.tally.Asked()
	}
	if item.pending {
		o.pendingTally.Asked()
	}
	return hintRequests
}

// hint sends hint requests.
func (b *batch) hint(hintRequests []*hintRequest) {
	b.ref(int32(len(hintRequests)))
	for _, h := range hintRequests {
		b.c.outbox.post(h.peer, KindHint, h.ring, &h.message, h.changes, h)
	}
}

// received handles a fallback's response, or the error in its place.
func (h *hintRequest) received(r *wire.Reader, err error) {
	b := h.b
	b.mu.Lock()
	h.answered = true
	last := false
	var hintRequests []*hintRequest
	var renewed []*delivery
	var resets piggybackResets
	replan := errors.Is(err, errOtherRing) && b.mayReplace()
	for _, item := range h.items {
		o := item.op
		kept, gap := false, false
		if err == nil {
			kept, gap = h.statuses(r, o, &resets)
		}
		if o.finished() || o.table.Version() != h.ring || (replan && o.outdated()) {
			continue
		}
		switch {
		case kept || !b.mayReplace():
		case gap && o.hints.rehinted < maxGaps:
			o.hints.rehinted++
			hintRequests = o.addHint(hintRequests, h.peer, item.owners, hintAwaited)
		case !h.replaced:
			hintRequests = o.replace(hintRequests, item.owners)
		}
		if item.current {
			o.tally.Count(kept)
		}
		if item.pending {
			o.pendingTally.Count(kept)
		}
		last = o.conclude() || last
	}
	if replan && !last {
		renewed, hintRequests, last = b.readdress(hintRequests)
	}
	b.ref(int32(len(renewed)))
	b.mu.Unlock()
	b.hint(hintRequests)
	b.deliver(renewed)
	if last {
		b.finish()
	}
	b.unref()
}

// statuses reads the fallback's statuses for one command's changes: whether it has kept them all, and whether it has
// missed piggybacked ids. mu must be held.
func (h *hintRequest) statuses(r *wire.Reader, o *op, resets *piggybackResets) (kept, gap bool) {
	kept = true
	status := byte(replicaHas)
	for i := range o.Changes {
		if status = o.nextStatus(r, status); status == replicaGap {
			gap = true
			resets.note(&h.b.c.replica, h.peer, o.Changes[i].Key)
		}
		kept = kept && status == replicaHas
	}
	if kept {
		o.markShared()
	}
	return kept, gap
}

// stillSending reports whether large changes are still being sent to some store. If so, no store counts as late until
// as much time has passed again. mu must be held.
func (b *batch) stillSending() bool {
	if b.arrival == 0 {
		return false
	}
	peers := b.c.Peers
	sending := slices.ContainsFunc(b.deliveries.all[:b.deliveries.used], func(d *delivery) bool {
		return !d.answered && d.message.size() > transport.MaxShort && peers.Sending(string(d.peer))
	}) || slices.ContainsFunc(b.hintRequests, func(h *hintRequest) bool {
		return !h.answered && h.message.size() > transport.MaxShort && peers.Sending(string(h.peer))
	})
	if sending {
		b.arrival = max(b.arrival, time.Since(b.begun))
		b.lateAt = time.Now().Add(b.arrival)
	}
	return sending
}

// mayReplace reports whether there is still time to send the changes to a fallback. This bounds the age of what arrives
// there. Large changes get their transfer time in addition, because the transport reports them as lingering.
func (b *batch) mayReplace() bool {
	return !b.begun.IsZero() && b.c.replica.mayRepeat(b.begun.Add(b.arrival))
}

func (h *hintRequest) addSlots(slots map[object.Slot]struct{}) {
	for i := range h.items {
		slots[h.items[i].op.Slot] = struct{}{}
	}
}

// mustFollow returns false: hints are whole objects.
func (h *hintRequest) mustFollow(map[object.Slot]struct{}) bool { return false }

// replaceLate sends hints to the next fallbacks in place of the slow nodes that open commands wait for. mu must be
// held.
func (b *batch) replaceLate() (hintRequests []*hintRequest) {
	if b.lateAt.IsZero() || time.Now().Before(b.lateAt) {
		return nil
	}
	if sending := b.stillSending(); sending || !b.mayReplace() {
		return nil
	}
	for _, h := range slices.Clone(b.hintRequests) {
		if h.answered || h.replaced {
			continue
		}
		h.replaced = true
		for _, item := range h.items {
			if !item.op.finished() && item.op.table.Version() == h.ring {
				hintRequests = item.op.replace(hintRequests, item.owners)
			}
		}
	}
	for _, d := range b.deliveries.all[:b.deliveries.used] {
		if d.answered || d.replaced {
			continue
		}
		b.c.Peers.Suspect(string(d.peer), b.hedgeAfter(d.peer))
		hintRequests = d.replace(hintRequests)
	}
	return hintRequests
}

// replace sends the changes of a delivery's open commands to the next fallbacks, unless it has before. mu must be held.
func (d *delivery) replace(hintRequests []*hintRequest) []*hintRequest {
	for i, item := range d.items {
		lastOfOp := i+1 == len(d.items) || d.items[i+1].op != item.op
		if !d.replaced && lastOfOp && !item.op.finished() && item.op.table.Version() == d.ring {
			hintRequests = item.op.replace(hintRequests, []ring.NodeID{d.peer})
		}
	}
	d.replaced = true
	return hintRequests
}
