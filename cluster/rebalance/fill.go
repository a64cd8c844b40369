package rebalance

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// A node that gains slots by a change of the ring is filled before it is read from. From the moment a coordinator knows of
// the change, it gets every write of its future slots; what was written before, it fetches from the slots' present
// primaries. Those answer only when they know of the change and the writes have ended that they began before, so no write falls
// between the two.
//
// The first primary of a slot is fetched from page by page. What the others have beyond that, trees tell; and so they do
// after a restart, which thus goes on where it was.

// meetPause is how long a node that learns of a change, and perhaps of the others with it, has to connect with them. Then it does without
// those that it does not reach.
const meetPause = 500 * time.Millisecond

// filling is a node's part in one change of the ring.
type filling struct {
	id     uint64                          // of the change; 0 for a node that lost its store
	gains  map[ring.NodeID]*engine.SlotSet // of each node by the change; nil before it was asked for
	done   map[ring.NodeID]*engine.SlotSet
	cursor map[ring.NodeID]uint64 // where the pages of a primary go on
	// blank are the slots that this node held nothing of and that have not come page by page yet; nil before it looked.
	blank  *engine.SlotSet
	filled bool
	given  bool // others cover what this node gives away
}

func newFilling(id uint64) *filling {
	return &filling{id: id, done: map[ring.NodeID]*engine.SlotSet{}, cursor: map[ring.NodeID]uint64{}}
}

// add notes that slots have been fetched from a primary.
func (f *filling) add(id ring.NodeID, set *engine.SlotSet) {
	if f.done[id] == nil {
		f.done[id] = &engine.SlotSet{}
	}
	unite(f.done[id], set)
}

// fillLoop does this node's part in every change of the ring, until it stops.
func (b *Rebalancer) fillLoop() {
	f := &filling{}
	for b.peers.Context().Err() == nil {
		news := b.peers.News()
		table := b.peers.Ring()
		if !table.Changing() || table.Settling() || f.id != table.ChangeID() {
			b.transfers.reset()
			f = newFilling(table.ChangeID())
		}
		pause := time.Hour
		if r, ok := b.peers.Record(b.peers.Self); ok && r.State == ring.Removed {
			b.depart(r)
			return
		}
		switch {
		case b.peers.Joining() && !b.peers.HasMember():
			pause = peers.FillPause
			b.begin()
		case table.Settling() && !b.yield(table), table.Changing() && !table.Settling() && !b.doPart(f, table):
			pause = peers.FillPause
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-news:
		case <-b.peers.Context().Done():
		}
		timer.Stop()
	}
}

// doPart goes on with this node's part in a change. It reports whether there is nothing left to do.
func (b *Rebalancer) doPart(f *filling, table *ring.Table) bool {
	if f.gains == nil {
		f.gains = gainsOf(table)
	}
	mine, leaving := f.gains[b.peers.Self], b.takesPart(table, ring.Leaving)
	if mine == nil && !leaving {
		return true
	}
	if !f.filled && mine != nil && !b.fill(f, table, mine) {
		return false
	}
	f.filled = true
	if leaving && !f.given {
		if !b.ready(table, f.gains) || b.store.HintStats().Keys > 0 || !b.give(table, table.Next) {
			return false
		}
		f.given = true
	}
	if b.peers.Ring() != table {
		return false
	}
	if r, _ := b.peers.Record(b.peers.Self); r.Ready == f.id {
		return true
	}
	if b.peers.Joining() && b.filled() != nil {
		return false // the store has failed
	}
	return b.sayReady(f.id) == nil
}

// ready reports whether all nodes that gain slots are filled.
func (b *Rebalancer) ready(table *ring.Table, gains map[ring.NodeID]*engine.SlotSet) bool {
	for id := range gains {
		if r, ok := b.peers.Record(id); !ok || r.Ready != table.ChangeID() {
			return false
		}
	}
	return true
}

// sayReady tells the others that this node has done its part in a change. A node that joins is whole by then.
func (b *Rebalancer) sayReady(change uint64) error {
	return b.peers.Members.Set(b.peers.Self, func(r membership.Record) membership.Record {
		r.Ready, r.Lacks = change, r.Lacks && r.State != ring.Joining
		return r
	})
}

// pages are those of some slots that a primary is to be fetched from page by page: none that another has been. What is before its cursor
// is compared, should it still be among the slots.
func (f *filling) pages(store *engine.Store, id ring.NodeID, set *engine.SlotSet) *engine.SlotSet {
	if f.blank == nil {
		f.blank = store.Holding()
		for i := range f.blank {
			f.blank[i] = ^f.blank[i]
		}
	}
	out := &engine.SlotSet{}
	for slot := peers.PositionOf(f.cursor[id]).Slot; slot < object.Slots; slot++ {
		if set.Has(slot) && f.blank.Has(slot) {
			out.Add(slot)
		}
	}
	return out
}

// came notes which of the pages have come: those before the cursor of the primary.
func (f *filling) came(id ring.NodeID, pages *engine.SlotSet) {
	for slot := range min(peers.PositionOf(f.cursor[id]).Slot, object.Slots) {
		if pages.Has(slot) {
			f.blank[slot/64] &^= 1 << (slot % 64)
		}
	}
}

// gainsOf are the slots that each node gains by the change under way.
func gainsOf(table *ring.Table) map[ring.NodeID]*engine.SlotSet {
	out := map[ring.NodeID]*engine.SlotSet{}
	for slot := range object.Slot(object.Slots) {
		for _, id := range table.Pending(slot) {
			if out[id] == nil {
				out[id] = &engine.SlotSet{}
			}
			out[id].Add(slot)
		}
	}
	return out
}

// takesPart reports whether this node is part of the change under way in a state.
func (b *Rebalancer) takesPart(table *ring.Table, state ring.State) bool {
	i, ok := table.Index(b.peers.Self)
	return ok && table.Nodes()[i].State == state && table.Takes(&table.Nodes()[i])
}

// give has the owners of slots cover all that this node holds.
func (b *Rebalancer) give(table *ring.Table, owners func(object.Slot) []ring.NodeID) bool {
	held := slices.Collect(b.store.Holding().All())
	for len(held) > 0 {
		some := held[:min(len(held), dropSlots)]
		if failed := b.cover(table, some, owners); *failed != (engine.SlotSet{}) {
			return false
		}
		held = held[len(some):]
	}
	return true
}

// yield has others cover what a leaving node holds once more, now that nobody takes what it confirms from here on for a copy that
// stays: coordinators and holders of hints have the ring in which it is no primary, or are refused. It reports whether
// there is nothing left to do.
func (b *Rebalancer) yield(table *ring.Table) bool {
	if !b.takesPart(table, ring.Leaving) || b.yielded.Load() == table.Version() {
		return true
	}
	if b.store.HintStats().Keys > 0 || !b.give(table, table.Lasting) {
		return false
	}
	if r, _ := b.peers.Record(b.peers.Self); r.Ready != table.ChangeID() && b.sayReady(table.ChangeID()) != nil { // it has got a new store since
		return false
	}
	b.yielded.Store(table.Version())
	return true
}

// fill fetches what this node gains. It reports whether that is done.
func (b *Rebalancer) fill(f *filling, table *ring.Table, mine *engine.SlotSet) bool {
	sources := b.sources(f, table, mine)
	down := 0
	for id, set := range sources {
		if !b.peers.Up(string(id)) || b.peers.IsLacking(id) {
			down++
		} else if b.fillFrom(f, table, id, set) {
			f.add(id, set)
			delete(sources, id)
		}
	}
	// What W stores acknowledged is on one of the others, as long as fewer than W are missing.
	if len(sources) == down && down > 0 && time.Since(b.peers.ChangingSince()) >= meetPause && b.peers.HasOthers(table, down) {
		b.logger.Warn("filled without all primaries", "unreachable", down)
		return true
	}
	return len(sources) == 0
}

// sources are the primaries that this node has yet to fetch from, with the slots. Nodes that are gone for good are none.
func (b *Rebalancer) sources(f *filling, table *ring.Table, mine *engine.SlotSet) map[ring.NodeID]*engine.SlotSet {
	out := map[ring.NodeID]*engine.SlotSet{}
	gone := peers.GoneOf(table)
	for slot := range object.Slot(object.Slots) {
		if !mine.Has(slot) {
			continue
		}
		for _, id := range table.Primaries(slot) {
			if have := f.done[id]; have != nil && have.Has(slot) || slices.Contains(gone, id) {
				continue
			}
			if out[id] == nil {
				out[id] = &engine.SlotSet{}
			}
			out[id].Add(slot)
		}
	}
	return out
}

// fillFrom fetches all objects of the slots from a primary. It reports whether it got them all.
func (b *Rebalancer) fillFrom(f *filling, table *ring.Table, id ring.NodeID, set *engine.SlotSet) bool {
	pages := f.pages(b.store, id, set)
	b.transfers.begin(id, set, pages)
	err := b.fetchPages(f, id, pages)
	f.came(id, pages)
	if err == nil {
		rest := *set
		for i := range rest {
			rest[i] &^= pages[i]
		}
		err = b.handoff.Fetch(b.peers.Context(), id, &rest)
	}
	switch {
	case err == nil:
		b.transfers.finish(id)
	case errors.Is(err, peers.ErrNotYet):
		_, _ = b.ringVersionOf(id) // it may have yet to hear of the change
	default:
		b.logger.Warn("filling from a primary failed, it is tried again", "peer", id, "error", err)
	}
	return err == nil && b.peers.Ring().ChangeID() == table.ChangeID()
}
