package peers

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
)

// Started reports whether Start has been called with a membership.
func (p *Peers) Started() bool { return p.started.Load() }

// Joining reports whether this node has yet to become a member.
func (p *Peers) Joining() bool {
	r, ok := p.Record(p.Self)
	return ok && r.State == ring.Joining
}

// IsMember reports whether this node has become a member.
func (p *Peers) IsMember() bool {
	t := p.Ring()
	i, ok := t.Index(p.Self)
	return ok && t.Nodes()[i].State != ring.Joining
}

// Holds reports whether this node is a primary of a slot or is about to become one, including through the removal of
// nodes that are permanently gone.
func (p *Peers) Holds(slot object.Slot) bool {
	table := p.Ring()
	return slices.Contains(table.Primaries(slot), p.Self) || slices.Contains(table.Next(slot), p.Self) ||
		slices.Contains(table.Surviving(slot), p.Self)
}

// NeedsBootstrap reports whether this node's store does not yet have all the data it should.
func (p *Peers) NeedsBootstrap() bool { return p.needsBootstrap.Load() }

// MarkBootstrapped records that the store is complete.
func (p *Peers) MarkBootstrapped() { p.needsBootstrap.Store(false) }

// IsStandalone reports whether no other node is known.
func (p *Peers) IsStandalone() bool { return p.standalone.Load() }

// storeIsStandalone reports whether this node is the only one and its store is complete. mu must be held.
func (p *Peers) storeIsStandalone() bool {
	return p.alone && !p.journaled.Load() && !p.needsBootstrap.Load()
}

// expectPeers ends the store's standalone mode if the records require it, and keeps SetJournaled from resuming it.
func (p *Peers) expectPeers(records []membership.Record) {
	p.mu.Lock()
	p.alone = !slices.ContainsFunc(records, func(r membership.Record) bool {
		return (r.ID == p.Self) == (r.State == ring.Removed)
	})
	standalone := p.storeIsStandalone()
	p.mu.Unlock()
	if !standalone {
		p.options.Store.SetStandalone(false)
	}
}

// SetJournaled says whether writes leave the cluster. Even a single store then needs tombstones and deltas.
func (p *Peers) SetJournaled(on bool) {
	p.mu.Lock()
	p.journaled.Store(on)
	if p.started.Load() && p.storeIsStandalone() {
		p.options.Store.SetStandalone(true)
	}
	p.mu.Unlock()
	if on {
		p.options.Store.SetStandalone(false)
	}
}

// SetBacklog limits the store's memory for recent changes to large collections, in bytes. A standalone node keeps none.
func (p *Peers) SetBacklog(bytes int64) {
	p.backlog.Store(bytes)
	p.applyBacklog()
}

func (p *Peers) applyBacklog() {
	if p.standalone.Load() {
		p.options.Store.SetBacklog(0)
	} else {
		p.options.Store.SetBacklog(p.backlog.Load())
	}
}
