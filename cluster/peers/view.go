package peers

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/membership"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
)

// Ring is the placement of slots in force.
func (p *Peers) Ring() *ring.Table { return p.table.Load() }

// Changed takes the records of all nodes: they alone determine the ring, whichever nodes are alive.
func (p *Peers) Changed(records []membership.Record) {
	if !p.isSole(records) {
		p.options.Store.SetSole(false) // nobody has been served from it yet
	}
	p.take(records)
	if p.options.News != nil {
		p.options.News(records)
	}
}

func (p *Peers) take(records []membership.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records = records
	var members []ring.Node
	var remote []transport.Peer
	removed, lacking := map[ring.NodeID]bool{}, map[ring.NodeID]bool{}
	vnodes, replicas := 1, 1
	for i := range records {
		r := &records[i]
		members = append(members, r.Node())
		removed[r.ID] = r.State == ring.Removed
		if r.Lacks && r.State != ring.Removed {
			lacking[r.ID] = true
		}
		if r.ID == p.Self {
			vnodes, replicas = int(r.Vnodes), int(r.Replicas)
		} else if r.State != ring.Removed {
			remote = append(remote, transport.Peer{ID: string(r.ID), Address: r.PeerAddress()})
		}
	}
	p.lacking.Store(&lacking)
	p.build(members, vnodes, replicas)
	if removed[p.Self] {
		remote = nil // they refuse this node
	}
	p.removed.Store(&removed)
	p.alone.Store(len(remote) == 0)
	p.fitBacklog()
	if p.started.Load() && p.isSole(records) {
		p.options.Store.SetSole(true)
	}
	p.tell()
	p.generation.Add(1)
	if p.Transport != nil {
		p.SetPeers(remote)
	}
}

// build makes the ring of the members. Most news, as that of a restart, is of no account to it, and to build it takes 40 ms of processor
// time at 500 nodes. mu is held.
func (p *Peers) build(members []ring.Node, vnodes, replicas int) {
	before := p.table.Load()
	if before != nil && slices.Equal(p.placed, members) {
		return
	}
	table := ring.Build(members, vnodes, replicas)
	p.placed, p.since = members, time.Now()
	if before == nil || before.ChangeID() != table.ChangeID() || before.Settling() != table.Settling() {
		p.changing = p.since
	}
	p.table.Store(table)
}

// Record is what is known of a node.
func (p *Peers) Record(id ring.NodeID) (membership.Record, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.records {
		if r.ID == id {
			return r, true
		}
	}
	return membership.Record{}, false
}

// Records are what is known of all nodes. They must not be changed.
func (p *Peers) Records() []membership.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records
}

// GoneOf are the nodes that are gone for good.
func GoneOf(table *ring.Table) (out []ring.NodeID) {
	for _, node := range table.Nodes() {
		if node.Gone() {
			out = append(out, node.ID)
		}
	}
	return out
}

// IsRemoved reports whether a node is part of the cluster no more.
func (p *Peers) IsRemoved(id ring.NodeID) bool { return (*p.removed.Load())[id] }

// IsLacking reports whether a node's record says that its store lacks data.
func (p *Peers) IsLacking(id ring.NodeID) bool {
	return (*p.lacking.Load())[id]
}

// HasMember reports whether any node holds the data now.
func (p *Peers) HasMember() bool { return len(p.Ring().Primaries(0)) > 0 }

// HasOthers reports whether so few primaries are missing that the rest has every acknowledged write.
func (p *Peers) HasOthers(table *ring.Table, down int) bool {
	primaries := len(table.Primaries(0))
	missing := down + len(GoneOf(table))
	return missing < int(p.Settings().Quorum.Within(primaries).W) && missing < primaries
}

// TableFor is for how long a table has been in force.
func (p *Peers) TableFor(table *ring.Table) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Ring() != table {
		return 0
	}
	return time.Since(p.since)
}

// AtRest reports whether every command that began before this node knew of the ring has ended.
func (p *Peers) AtRest(table *ring.Table) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Ring() == table && time.Since(p.since) > 2*p.Settings().Timeout
}

// ChangingSince is when the two placements of a change, or the one after it, came into force here.
func (p *Peers) ChangingSince() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.changing
}

// News is closed when records change, or a peer comes or goes.
func (p *Peers) News() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.told
}

// Tell ends the waiting for news.
func (p *Peers) Tell() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tell()
}

// tell ends the waiting for news. mu is held.
func (p *Peers) tell() {
	close(p.told)
	p.told = make(chan struct{})
}

// Moved notes that a peer has come or gone.
func (p *Peers) Moved() {
	p.allV20.Store(p.AllSpeak(transport.Version20))
	p.options.Store.SetRevisions(p.AllSpeak(transport.VersionClusterAdmin))
	p.generation.Add(1)
}

// Generation changes whenever the ring does, and when a peer comes or goes.
func (p *Peers) Generation() uint64 { return p.generation.Load() }
