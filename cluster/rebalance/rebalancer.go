// Package rebalance carries out changes of the ring: nodes that gain slots are filled, copies that nobody reads any more are handed over and
// dropped, and a store that was lost is filled again.
//
// Operators ask for changes by package reshape. From there on every node does its part as the records of all tell it, and the steward, one
// of the nodes, takes the steps that concern all.
package rebalance

import (
	"log/slog"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/antientropy"
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/transfer"
	"github.com/kindredkv/kindred/engine"
)

// Options are the parts of a Rebalancer.
type Options struct {
	Peers       *peers.Peers
	Store       *engine.Store
	Coordinator *coordinator.Coordinator
	// Handoff compares with other nodes, at the rate that changes of the ring may take.
	Handoff *antientropy.Repairer
	// Copies fetches objects that are too large for a message.
	Copies *transfer.Copies
	// Founder lets this node begin the cluster.
	Founder bool
	// Removed is told that the cluster removed this node before it started; nil: nobody is.
	Removed func()
	Logger  *slog.Logger
}

// Rebalancer is a node's part in changes of the ring.
type Rebalancer struct {
	// Dropped counts keys that were handed over.
	Dropped atomic.Uint64

	peers       *peers.Peers
	store       *engine.Store
	coordinator *coordinator.Coordinator
	handoff     *antientropy.Repairer
	copies      *transfer.Copies
	founder     bool
	removed     func()
	logger      *slog.Logger

	transfers transfers
	earlier   earlier
	complains bool // that nobody begins the cluster
	// yielded is the version of the ring of a settling change in which this node leaves, once others cover all that it holds.
	yielded atomic.Uint64
	// waits is what a change that is settling waited for when this node last looked.
	waits atomic.Pointer[waitingFor]
}

// New returns a Rebalancer.
func New(o Options) *Rebalancer {
	return &Rebalancer{
		peers: o.Peers, store: o.Store, coordinator: o.Coordinator, handoff: o.Handoff, copies: o.Copies, founder: o.Founder, removed: o.Removed,
		logger: o.Logger,
	}
}

// Run has the node do its part until it stops.
func (b *Rebalancer) Run() {
	b.peers.Go(b.dropLoop)
	b.peers.Go(b.fillLoop)
	b.peers.Go(b.stewardLoop)
	if b.peers.Lacks() {
		b.peers.Go(b.refill)
	}
}
