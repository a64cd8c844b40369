package coordinator

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/wire"
)

// Sloppy quorums. Every change has as many stores as the slot has primaries: for each that cannot be reached, the next
// fallback that can keeps a hint, at once. While a command waits for its quorum, those that are late or were lost are
// replaced too. A fallback counts as the store that it is, whichever node it stands in for, and only when it has kept
// the change.

// hinting is a request to one fallback: to keep the changes of some of the batch's commands.
type hinting struct {
	b       *batch
	peer    ring.NodeID
	ring    uint64 // the version that it goes by
	message message
	items   []hintingItem
	changes int // in all items
	// answered and replaced are as in a delivery.
	answered, replaced bool
}

type hintingItem struct {
	op     *op
	owners []ring.NodeID
	// now and coming say in which tallies the fallback counts: those of its owners.
	now, coming bool
}

// replaceAway has fallbacks keep the changes of an op for the owners that cannot be reached. Where there are too few
// fallbacks the last keeps them for several.
func (o *op) replaceAway(hintings []*hinting) []*hinting {
	var chosen []ring.NodeID
	var owed [][]ring.NodeID
	covered := o.StandsFor == nil // this node itself stands in for the first
	for _, owner := range o.owners() {
		if owner == o.b.c.Self || o.b.isUp(owner) {
			continue
		}
		if !covered {
			covered = true
			continue
		}
		if id := o.nextSpare(); id != "" {
			chosen, owed = append(chosen, id), append(owed, []ring.NodeID{owner})
		} else if last := len(owed) - 1; last >= 0 {
			owed[last] = append(owed[last], owner)
		}
	}
	for i, id := range chosen {
		hintings = o.addHint(hintings, id, owed[i])
	}
	return hintings
}

// replace has the next fallback keep the changes of an op for owners. mu is held.
func (o *op) replace(hintings []*hinting, owners []ring.NodeID) []*hinting {
	if id := o.nextSpare(); id != "" {
		return o.addHint(hintings, id, owners)
	}
	return hintings
}

// nextSpare is the next fallback that can be reached, empty when there is none or enough have been used.
func (o *op) nextSpare() ring.NodeID {
	for o.hints.spare < len(o.fallbacks) && o.hints.spent < 2*len(o.primaries) {
		id := o.fallbacks[o.hints.spare]
		o.hints.spare++
		if id != o.b.c.Self && o.b.isUp(id) && !slices.Contains(o.future, id) {
			o.hints.spent++
			return id
		}
	}
	return ""
}

// addHint adds the changes of an op to the request to a fallback.
func (o *op) addHint(hintings []*hinting, id ring.NodeID, owners []ring.NodeID) []*hinting {
	wholes := make([][]byte, len(o.Changes))
	for j := range o.Changes {
		wholes[j] = o.b.c.hintOf(&o.Changes[j])
		if wholes[j] == nil {
			return hintings
		}
	}
	version := o.table.Version()
	i := slices.IndexFunc(hintings, func(h *hinting) bool { return h.peer == id && h.ring == version })
	if i < 0 {
		i = len(hintings)
		hintings = append(hintings, &hinting{b: o.b, peer: id, ring: version})
		o.b.hintings = append(o.b.hintings, hintings[i])
	}
	h := hintings[i]
	item := hintingItem{op: o, owners: owners}
	for _, owner := range owners {
		item.now = item.now || slices.Contains(o.primaries, owner)
		item.coming = item.coming || slices.Contains(o.future, owner)
	}
	for j := range o.Changes {
		key := o.Changes[j].Key
		h.message.hint(key, owners, wholes[j], o.effect(id, o.riders(id, key, wholes[j])))
	}
	h.items = append(h.items, item)
	h.changes += len(o.Changes)
	if item.now {
		o.tally.Asked()
	}
	if item.coming {
		o.coming.Asked()
	}
	return hintings
}

// maxHinted bounds the cells, in bytes, of a collection in rows of which there are hints. A hint is a whole object, and
// each write of a large one would move all of it.
const maxHinted = 1 << 20

// hintOf is the object that a hint of a change holds, nil for an object that is too large.
func (c *Coordinator) hintOf(change *engine.Change) []byte {
	encoding, ok := change.Encoding()
	if !ok {
		var err error
		encoding, err = c.Store.WholeEncodingWithin(change.Key, maxHinted)
		if err != nil {
			return nil
		}
	}
	return encoding
}

// hint sends hintings.
func (b *batch) hint(hintings []*hinting) {
	b.ref(int32(len(hintings)))
	for _, h := range hintings {
		b.c.outbox.post(h.peer, KindHint, h.ring, &h.message, h.changes, h)
	}
}

// received takes a fallback's answer, or its absence.
func (h *hinting) received(r *wire.Reader, err error) {
	b := h.b
	b.mu.Lock()
	h.answered = true
	last := false
	var hintings []*hinting
	var renewed []*delivery
	var untold untold
	anew := errors.Is(err, errOtherRing) && b.mayReplace()
	for _, item := range h.items {
		o := item.op
		kept, gap := false, false
		if err == nil {
			kept, gap = h.statuses(r, o, &untold)
		}
		if o.finished() || o.table.Version() != h.ring || anew && o.outdated() {
			continue
		}
		switch {
		case kept || !b.mayReplace():
		case gap && o.hints.rehinted < maxGaps:
			o.hints.rehinted++
			hintings = o.addHint(hintings, h.peer, item.owners)
		case !h.replaced:
			hintings = o.replace(hintings, item.owners)
		}
		if item.now {
			o.tally.Count(kept)
		}
		if item.coming {
			o.coming.Count(kept)
		}
		last = o.conclude() || last
	}
	if anew && !last {
		renewed, hintings, last = b.renew(hintings)
	}
	b.ref(int32(len(renewed)))
	b.mu.Unlock()
	b.hint(hintings)
	b.deliver(renewed)
	if last {
		b.finish()
	}
	b.unref()
}

// statuses reads what the fallback says to the changes of a command: whether it has kept all, and whether it has missed
// some riders. mu is held.
func (h *hinting) statuses(r *wire.Reader, o *op, untold *untold) (kept, gap bool) {
	kept = true
	for i := range o.Changes {
		status := r.Byte()
		if status == replicaVoid && !o.once.void {
			o.distrust()
		}
		if status == replicaGap {
			gap = true
			untold.note(&h.b.c.replica, h.peer, o.Changes[i].Key)
		}
		kept = kept && status == replicaHas
	}
	if kept {
		o.hold()
	}
	return kept, gap
}

// flows reports whether large changes are still on their way to some store. None of them is late then, nor before as
// much time has passed again. mu is held.
func (b *batch) flows() bool {
	if b.arrival == 0 {
		return false
	}
	peers := b.c.Peers
	flows := slices.ContainsFunc(b.deliveries.all[:b.deliveries.used], func(d *delivery) bool {
		return !d.answered && d.message.size() > transport.Short && peers.Sending(string(d.peer))
	}) || slices.ContainsFunc(b.hintings, func(h *hinting) bool {
		return !h.answered && h.message.size() > transport.Short && peers.Sending(string(h.peer))
	})
	if flows {
		b.arrival = max(b.arrival, time.Since(b.begun))
		b.lateAt = time.Now().Add(b.arrival)
	}
	return flows
}

// mayReplace reports whether there is still time for a fallback to confirm. It bounds how old what arrives there can
// be; for large changes, of which the transport knows that they have been under way for long, it does not.
func (b *batch) mayReplace() bool {
	return !b.begun.IsZero() && b.c.replica.mayRepeat(b.begun.Add(b.arrival))
}

func (h *hinting) brings(slots map[object.Slot]struct{}) {
	for i := range h.items {
		slots[h.items[i].op.Slot] = struct{}{}
	}
}

// follows is false: hints are whole objects.
func (h *hinting) follows(map[object.Slot]struct{}) bool { return false }

// replaceLate has the next fallbacks keep what nodes have not confirmed that open commands wait for. mu is held.
func (b *batch) replaceLate() (hintings []*hinting) {
	if b.lateAt.IsZero() || time.Now().Before(b.lateAt) {
		return nil
	}
	if flows := b.flows(); flows || !b.mayReplace() {
		return nil
	}
	for _, h := range slices.Clone(b.hintings) {
		if h.answered || h.replaced {
			continue
		}
		h.replaced = true
		for _, item := range h.items {
			if !item.op.finished() && item.op.table.Version() == h.ring {
				hintings = item.op.replace(hintings, item.owners)
			}
		}
	}
	for _, d := range b.deliveries.all[:b.deliveries.used] {
		if d.answered || d.replaced {
			continue
		}
		d.replaced = true
		b.c.Peers.Suspect(string(d.peer), b.patience(d.peer))
		for i, item := range d.items {
			if i+1 < len(d.items) && d.items[i+1].op == item.op {
				continue
			}
			if !item.op.finished() && item.op.table.Version() == d.ring {
				hintings = item.op.replace(hintings, []ring.NodeID{d.peer})
			}
		}
	}
	return hintings
}
