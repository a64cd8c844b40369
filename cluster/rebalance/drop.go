package rebalance

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/antientropy"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A former primary of a slot keeps its copy until all current primaries cover it:
//
//  1. The ring has been stable for longer than a command can take, so the copy receives no more writes.
//  2. Each primary is compared with the copy, merges what it misses, syncs, and confirms that it is a
//     primary in the same ring version.
//  3. The copy is dropped key by key, provided that the slot has not changed since before phase 2.
//
// If a primary is unreachable or restarts, the ring changes again, or a delayed write arrives, the slot is kept and
// retried. A failure at any point leaves an extra copy, never a missing one.
const (
	// dropPause is the interval between checks for copies to drop.
	dropPause = time.Second
	// dropSlots is how many slots are compared together.
	dropSlots = 256
)

// dropLoop drops the copies of slots that this node does not own, until the node stops.
func (b *Rebalancer) dropLoop() {
	for b.peers.Sleep(dropPause) {
		table := b.peers.Ring()
		if table.Changing() || !b.peers.AtRest(table) {
			continue
		}
		left := b.unownedSlots(table)
		for len(left) > 0 && b.peers.Context().Err() == nil && b.peers.Ring() == table {
			some := left[:min(len(left), dropSlots)]
			b.handOver(table, some, table.Primaries)
			left = left[len(some):]
		}
	}
}

// unownedSlots returns the slots that have data in the store, but of which this node is not a primary in either
// placement.
func (b *Rebalancer) unownedSlots(table *ring.Table) []object.Slot {
	o := b.ownership.Load()
	if o == nil || o.table != table {
		o = ownershipOf(b.peers.Self, table)
		b.ownership.Store(o)
	}
	if b.store.Keys(&o.others) == 0 { // as usual; INFO must not visit every slot
		return nil
	}
	return slices.Collect(b.store.NonEmptySlots().Without(&o.own).All())
}

// ownership divides the slots into those that a node keeps under a ring, and the others.
type ownership struct {
	table       *ring.Table
	own, others object.SlotSet
}

func ownershipOf(id ring.NodeID, table *ring.Table) *ownership {
	out := &ownership{table: table}
	for slot := range object.Slot(object.Slots) {
		primaries := table.Primaries(slot)
		if len(primaries) == 0 || slices.Contains(primaries, id) || slices.Contains(table.Next(slot), id) {
			out.own.Add(slot)
		} else {
			out.others.Add(slot)
		}
	}
	return out
}

// handOver makes the owners of slots cover this node's copies, and drops each copy that all its owners cover.
func (b *Rebalancer) handOver(table *ring.Table, slots []object.Slot, owners func(object.Slot) []ring.NodeID) {
	seen := make([]uint64, len(slots))
	for i, slot := range slots {
		seen[i] = b.store.Changed(slot)
	}
	failed := b.cover(table, slots, owners)
	dropped := 0
	for i, slot := range slots {
		if failed.Has(slot) || b.peers.Ring() != table {
			continue
		}
		mutant.Reach(mutant.AmidHandoff, uint64(b.store.Node()))
		count, err := antientropy.DropSlot(b.store, slot, seen[i])
		if err != nil {
			b.logger.Warn("a slot could not be dropped", "slot", slot, "error", err)
			break
		}
		dropped += count
	}
	if dropped > 0 {
		b.Dropped.Add(uint64(dropped))
		b.logger.Info("handed-over keys were dropped", "keys", dropped)
	}
}

// cover makes the owners of slots cover this node's copies. It returns the slots for which some owner failed.
func (b *Rebalancer) cover(
	table *ring.Table, slots []object.Slot, owners func(object.Slot) []ring.NodeID,
) *engine.SlotSet {
	failed := &engine.SlotSet{}
	if mutant.DropsUncovered {
		return failed
	}
	parts := map[ring.NodeID]*engine.SlotSet{}
	for _, slot := range slots {
		for _, id := range owners(slot) {
			if id == b.peers.Self {
				continue
			}
			if parts[id] == nil {
				parts[id] = &engine.SlotSet{}
			}
			parts[id].Add(slot)
		}
	}
	for id, part := range parts {
		if err := b.coverBy(table, id, part); err != nil {
			b.logger.Debug("handoff to a peer failed, will retry", "peer", id, "error", err)
			unite(failed, part)
		}
	}
	return failed
}

func (b *Rebalancer) coverBy(table *ring.Table, id ring.NodeID, part *engine.SlotSet) error {
	if !b.peers.Up(string(id)) {
		return peers.ErrUnreachable
	}
	return b.handoff.Cover(b.peers.Context(), id, part, table.Version())
}

func unite(into, from *engine.SlotSet) {
	for i := range into {
		into[i] |= from[i]
	}
}
