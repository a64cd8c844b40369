package peers

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// FallbackOf returns the first reachable fallback of a slot, or "" if there is none.
func (p *Peers) FallbackOf(table *ring.Table, slot object.Slot) ring.NodeID {
	return p.FirstOf(table.Fallbacks(slot), nil, math.MaxInt64)
}

// CountReachable returns how many of the nodes are reachable.
func (p *Peers) CountReachable(nodes []ring.NodeID) (up int) {
	for _, id := range nodes {
		if id == p.Self || p.Up(string(id)) {
			up++
		}
	}
	return up
}

// CountReadable returns how many of the nodes are reachable and not bootstrapping, and so count towards R.
func (p *Peers) CountReadable(nodes []ring.NodeID) (readable int) {
	for _, id := range nodes {
		if p.IsReachable(id) && !p.IsBootstrapping(id) {
			readable++
		}
	}
	return readable
}

// ReachableMembers returns how many of the ring's members are reachable, and the configured quorum for that ring.
func (p *Peers) ReachableMembers() (up, all int, quorum ring.Quorum) {
	table := p.Ring()
	primaries := table.Primaries(0)
	members := slices.Concat(primaries, table.Fallbacks(0)) // whatever the slot
	return p.CountReachable(members), len(members), p.Settings().Quorum.Within(len(primaries))
}

// OverlappingQuorum returns Quorum.Overlapping of the configured quorum, for the larger of the ring's two
// placements. Clamped to the other, it still overlaps.
func (p *Peers) OverlappingQuorum() ring.Quorum {
	table := p.Ring()
	return p.Settings().Quorum.Overlapping(max(len(table.Primaries(0)), len(table.Next(0))))
}

// PrimaryOf returns the first reachable primary of a slot that is not in tried, or "" if there is none.
func (p *Peers) PrimaryOf(table *ring.Table, slot object.Slot, tried []ring.NodeID) ring.NodeID {
	return p.FirstOf(table.Primaries(slot), tried, math.MaxInt64)
}

// SetCoordinating records whether a node coordinates the slots of which it is the first primary.
func (p *Peers) SetCoordinating(id ring.NodeID, coordinates bool) {
	p.mark(&p.coordinating, id, coordinates)
}

// SetSlow records whether a node, possibly this one, is bypassed as slow.
func (p *Peers) SetSlow(id ring.NodeID, slow bool) {
	p.mark(&p.slow, id, slow)
	p.generation.Add(1)
	p.NotifyUpdate()
}

func (p *Peers) mark(set *atomic.Pointer[map[ring.NodeID]bool], id ring.NodeID, member bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := maps.Clone(*set.Load())
	if member {
		next[id] = true
	} else {
		delete(next, id)
	}
	set.Store(&next)
}

// IsSlow reports whether a node is bypassed as slow.
func (p *Peers) IsSlow(id ring.NodeID) bool { return (*p.slow.Load())[id] }

// AnySlow reports whether some node is bypassed as slow.
func (p *Peers) AnySlow() bool { return len(*p.slow.Load()) > 0 }

// IsCoordinating reports whether a node coordinates the slots of which it is the first primary.
func (p *Peers) IsCoordinating(id ring.NodeID) bool { return (*p.coordinating.Load())[id] }

// FirstOf returns the first of the nodes that is reachable and not in tried. Nodes that do not coordinate yet, are
// slow, or have been unresponsive for too long (see silenceLimit), are chosen last. Bootstrapping nodes are skipped.
func (p *Peers) FirstOf(nodes, tried []ring.NodeID, maxSilence time.Duration) (first ring.NodeID) {
	bootstrapping, coordinating := *p.bootstrapping.Load(), *p.coordinating.Load()
	for _, id := range nodes {
		if bootstrapping[id] || slices.Contains(tried, id) {
			continue
		}
		up, silence := p.mismatch.Load() == nil, time.Duration(0)
		if id != p.Self {
			up, silence = p.Reach(string(id))
		}
		if !up {
			continue
		}
		if (coordinating[id] || mutant.CoordinatesAtOnce) && !p.IsSlow(id) &&
			(silence == 0 || silence <= p.silenceLimit(id, maxSilence)) {
			return id
		}
		if first == "" {
			first = id
		}
	}
	return first
}

// silenceLimit returns how long a node may be unresponsive and still be chosen first: no longer than a request would
// wait for it, given its usual latency, and at most maxSilence. A maxSilence of 0 tolerates none, and math.MaxInt64
// any.
func (p *Peers) silenceLimit(id ring.NodeID, maxSilence time.Duration) time.Duration {
	if maxSilence == 0 || maxSilence == math.MaxInt64 {
		return maxSilence
	}
	settings := p.Settings()
	usual := settings.HedgeAfter(p.Late(string(id)))
	return min(maxSilence, max(settings.HedgeDelay, (WriteHedgeFactor-1)*usual))
}

// WriteHedgeFactor is how many times longer than a read a write waits for its coordinator.
const WriteHedgeFactor = 5

// IsClaimant reports whether this node is the claimant.
func (p *Peers) IsClaimant(table *ring.Table) bool { return p.Claimant(table) == p.Self }

// Claimant returns the node that drives ring changes: the reachable node with the lowest id.
func (p *Peers) Claimant(table *ring.Table) ring.NodeID {
	for _, node := range table.Nodes() {
		if !node.Gone() && (node.ID == p.Self || p.Up(string(node.ID))) {
			return node.ID
		}
	}
	return ""
}

// IsReachable reports whether a node is reachable. This node always is.
func (p *Peers) IsReachable(id ring.NodeID) bool { return id == p.Self || p.Up(string(id)) }

// WriteSilence returns how long a node may be unresponsive before writes bypass it.
func (p *Peers) WriteSilence() time.Duration { return (WriteHedgeFactor - 1) * p.Settings().HedgeDelay }
