package antientropy

import (
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// counters count since the node started.
type counters struct {
	exchanges, failed, compared, pulled, pushed, received, bytes atomic.Uint64
	verified, corrected, reaped                                  atomic.Uint64
}

// Stats describes the repair work since the node started.
type Stats struct {
	// Exchanges counts the completed exchanges that this node initiated, and Failed the aborted ones.
	Exchanges, Failed uint64
	// Compared counts keys that were compared leaf by leaf.
	Compared uint64
	// Pulled counts keys fetched from peers, Pushed those sent to peers, and Received those that peers pushed.
	Pulled, Pushed, Received uint64
	// Bytes is the network traffic of the exchanges.
	Bytes uint64
	// Verified counts slots whose tree was checked against the data, and Corrected the buckets and counts that were
	// wrong.
	Verified, Corrected uint64
	// Peers are the nodes that share slots with this one, sorted by id.
	Peers []PeerStats
	// Tombstones is the number of tombstones in this store, and Reaped the number that this node has reaped for the
	// cluster.
	Tombstones int64
	Reaped     uint64
	// Held counts, by Reason, the tombstones held back in this node's last reaping pass.
	Held [reasons]int64
}

// PeerStats describes the exchanges with one peer.
type PeerStats struct {
	ID string
	Up bool
	// LastRound is when an exchange of all shared slots last ended; zero for never.
	LastRound time.Time
	// Touched is the number of slots that wait for an exchange.
	Touched int
	// Failures counts failed exchanges. LastError is the latest error, cleared by a success.
	Failures  uint64
	LastError string
}

// Stats returns the current statistics.
func (r *Repairer) Stats() Stats {
	c := &r.stats
	s := Stats{
		Exchanges: c.exchanges.Load(), Failed: c.failed.Load(), Compared: c.compared.Load(),
		Pulled: c.pulled.Load(), Pushed: c.pushed.Load(), Received: c.received.Load(), Bytes: c.bytes.Load(),
		Verified: c.verified.Load(), Corrected: c.corrected.Load(),
		Reaped: c.reaped.Load(), Tombstones: r.o.Store.Tombstones(allSlots()),
	}
	table := r.o.Ring()
	shared := r.shared.with(table)
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Held = r.held
	for _, n := range table.Nodes() { // sorted by id
		if set := shared[n.ID]; set != nil {
			s.Peers = append(s.Peers, r.peerStats(n.ID, set))
		}
	}
	return s
}

// peerStats returns the statistics of one peer. r.mu must be held.
func (r *Repairer) peerStats(id ring.NodeID, shared *engine.SlotSet) PeerStats {
	p := r.peer(id)
	touched, _ := intersect(&p.touched, shared)
	return PeerStats{
		ID: string(id), Up: r.o.Peers.Up(string(id)), LastRound: p.lastRound,
		Touched: touched.Len(), Failures: p.failures, LastError: p.lastError,
	}
}

// repaired returns the number of objects that exchanges have transferred in either direction.
func (c *counters) repaired() uint64 { return c.pulled.Load() + c.pushed.Load() }
