package peers

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// FallbackOf is the first fallback of a slot that can be reached; empty when there is none.
func (p *Peers) FallbackOf(table *ring.Table, slot object.Slot) ring.NodeID {
	return p.FirstOf(table.Fallbacks(slot), nil, math.MaxInt64)
}

// Reachable is how many of some nodes can be reached.
func (p *Peers) Reachable(nodes []ring.NodeID) (up int) {
	for _, id := range nodes {
		if id == p.Self || p.Up(string(id)) {
			up++
		}
	}
	return up
}

// PrimaryOf is the first primary of a slot that can be reached and is not among those tried; empty when there is none.
func (p *Peers) PrimaryOf(table *ring.Table, slot object.Slot, tried []ring.NodeID) ring.NodeID {
	return p.FirstOf(table.Primaries(slot), tried, math.MaxInt64)
}

// SetLeading notes whether a node coordinates what it is the first for.
func (p *Peers) SetLeading(id ring.NodeID, leads bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	leading := maps.Clone(*p.leading.Load())
	if leads {
		leading[id] = true
	} else {
		delete(leading, id)
	}
	p.leading.Store(&leading)
}

// Leading reports whether a node coordinates the slots that it is the first primary of.
func (p *Peers) Leading(id ring.NodeID) bool { return (*p.leading.Load())[id] }

// FirstOf is the first of some nodes that can be reached and is not among those tried. A node that does not lead yet, or is silent for longer than is
// to be borne, comes after the others. Nodes that lack data are passed by.
func (p *Peers) FirstOf(nodes, tried []ring.NodeID, bear time.Duration) (first ring.NodeID) {
	lacking, leading := *p.lacking.Load(), *p.leading.Load()
	for _, id := range nodes {
		if lacking[id] || slices.Contains(tried, id) {
			continue
		}
		up, silence := true, time.Duration(0)
		if id != p.Self {
			up, silence = p.Reach(string(id))
		}
		if !up {
			continue
		}
		if (leading[id] || mutant.LeadsAtOnce) && (silence == 0 || silence <= p.borne(id, bear)) {
			return id
		}
		if first == "" {
			first = id
		}
	}
	return first
}

// borne is for how long a node may be silent and still be asked first: no longer than it would be waited for, by how late its answers
// usually are. bear is 0 for never, or the most.
func (p *Peers) borne(id ring.NodeID, bear time.Duration) time.Duration {
	if bear == 0 || bear == math.MaxInt64 {
		return bear
	}
	settings := p.Settings()
	usual := settings.Patience(p.Late(string(id)))
	return min(bear, max(settings.HedgeDelay, (WritePatience-1)*usual))
}

// WritePatience is how many times longer than a read a write waits for its coordinator.
const WritePatience = 5

// IsSteward reports whether this node takes the steps that concern all.
func (p *Peers) IsSteward(table *ring.Table) bool { return p.Steward(table) == p.Self }

// Steward is the node that does: the first by id that can be reached.
func (p *Peers) Steward(table *ring.Table) ring.NodeID {
	for _, node := range table.Nodes() {
		if !node.Gone() && (node.ID == p.Self || p.Up(string(node.ID))) {
			return node.ID
		}
	}
	return ""
}

// Reaches reports whether a node can be reached, as this one can.
func (p *Peers) Reaches(id ring.NodeID) bool { return id == p.Self || p.Up(string(id)) }
