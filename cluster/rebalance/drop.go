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

// A node that is a primary of a slot no longer keeps its copy until all primaries cover it:
//
//  1. The ring has been at rest for longer than a command may take, so nobody writes to this copy any more.
//  2. Every primary is compared with, merges what it lacks, syncs, and says that it is a primary by the same ring.
//  3. The copy is dropped key by key, if the slot has not changed since before 2.
//
// A primary that cannot be reached or restarts, another change of the ring, or a write that arrives late after all: the
// slot is kept and tried again. Whatever fails in between leaves a copy too many, never one too few.
const (
	// dropPause is the pause between two looks for copies to drop.
	dropPause = time.Second
	// dropSlots is how many slots are compared together.
	dropSlots = 256
)

// dropLoop drops copies that nobody reads any more, until the node stops.
func (b *Rebalancer) dropLoop() {
	for b.peers.Sleep(dropPause) {
		table := b.peers.Ring()
		if table.Changing() || !b.peers.AtRest(table) {
			continue
		}
		left := b.leftovers(table)
		for len(left) > 0 && b.peers.Context().Err() == nil && b.peers.Ring() == table {
			some := left[:min(len(left), dropSlots)]
			b.handOver(table, some, table.Primaries)
			left = left[len(some):]
		}
	}
}

// leftovers are the slots that the store holds something of and that this node has no part in.
func (b *Rebalancer) leftovers(table *ring.Table) []object.Slot {
	var out []object.Slot
	for slot := range b.store.Holding().All() {
		if primaries := table.Primaries(slot); len(primaries) > 0 && !slices.Contains(primaries, b.peers.Self) &&
			!slices.Contains(table.Next(slot), b.peers.Self) {
			out = append(out, slot)
		}
	}
	return out
}

// handOver has the owners of slots cover this node's copies, and drops the copies of those slots that all of their owners
// cover.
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

// cover has the owners of slots cover this node's copies. It returns the slots of which some owner does not.
func (b *Rebalancer) cover(table *ring.Table, slots []object.Slot, owners func(object.Slot) []ring.NodeID) *engine.SlotSet {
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
			b.logger.Debug("a peer does not cover what this node is to drop, it is tried again", "peer", id, "error", err)
			unite(failed, part)
		}
	}
	return failed
}

func (b *Rebalancer) coverBy(table *ring.Table, id ring.NodeID, part *engine.SlotSet) error {
	if !b.peers.Up(string(id)) {
		return peers.ErrAway
	}
	return b.handoff.Cover(b.peers.Context(), id, part, table.Version())
}

func unite(into, from *engine.SlotSet) {
	for i := range into {
		into[i] |= from[i]
	}
}
