// Package route brings commands to their coordinators: the first node of the preference list of each slot that can be reached, and the next
// when that one is late or lost.
package route

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// Options are the parts of a Router.
type Options struct {
	Peers       *peers.Peers
	Store       *engine.Store
	Coordinator *coordinator.Coordinator
}

// Router sends commands to their coordinators, this node among them. Its methods may be called from any goroutine.
type Router struct {
	// Forwarded counts commands that were sent to another node, Failovers those that the next of their list took over.
	Forwarded, Failovers atomic.Uint64

	peers       *peers.Peers
	store       *engine.Store
	coordinator *coordinator.Coordinator
	origin      uint64        // the number of this process in the marks of commands
	marked      atomic.Uint64 // counts them
	far         atomic.Int32  // batches that are not to have near reads
	detours     detours
}

// New returns a Router.
func New(o Options) *Router {
	return &Router{peers: o.Peers, store: o.Store, coordinator: o.Coordinator, origin: rand.Uint64() | 1}
}

// Execute runs each command at the coordinator of its slot: the first node of its preference list that can be
// reached. It returns true when all are done; otherwise done is called once, later, from another goroutine.
func (r *Router) Execute(batch []*coordinator.Command, done func()) bool {
	table, bear := r.peers.Ring(), r.Bearable(batch)
	others := r.store.Short() || r.coordinator.Holds() // may have to take over
	for _, c := range batch {
		if id, _ := r.CoordinatorOf(table, c, nil, bear); id != r.peers.Self || others {
			if !others && !slices.ContainsFunc(batch, writes) && r.chooseNear(table, batch) {
				return r.executeNear(batch, done)
			}
			return r.gather(table, batch, bear, done)
		}
		if len(table.Nodes()) == 1 {
			break // all slots have the same coordinator
		}
	}
	return r.coordinator.Execute(batch, done)
}

// gather is Execute for commands that other nodes may have to run.
func (r *Router) gather(table *ring.Table, batch []*coordinator.Command, bear time.Duration, done func()) bool {
	g := &gathering{router: r, done: done, bear: bear, errands: make([]errand, len(batch)), phase: r.coordinator.Underway.Begin()}
	for i := range g.errands {
		g.errands[i].command = batch[i]
	}
	return g.start(table)
}

func writes(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 }

// Bearable is for how long at most a node may be silent to be still the first that is asked to coordinate commands. Reads may go to any
// replica. Writes go elsewhere only when others have been late by nearly all their patience: a slot with two coordinators can get
// siblings.
func (r *Router) Bearable(batch []*coordinator.Command) time.Duration {
	if slices.ContainsFunc(batch, writes) {
		return (peers.WritePatience - 1) * r.peers.Settings().HedgeDelay
	}
	return 0
}

// CoordinatorOf is the first node of the preference list of the command's slot that can be reached and is not among those tried;
// empty when there is none, or as many have been tried as is enough. A fallback stands in only when no primary is left, and
// the command is not strict.
func (r *Router) CoordinatorOf(table *ring.Table, c *coordinator.Command, tried []ring.NodeID, bear time.Duration) (id ring.NodeID, standIn bool) {
	primaries := table.Primaries(c.Slot)
	if id = r.peers.FirstOf(primaries, tried, bear); id != "" {
		if id != primaries[0] {
			r.noteRoute(table, c.Slot, id)
		}
		return id, false
	}
	if c.Quorum.Or(r.peers.Settings().Quorum).Strict == quorum.Strict || len(tried) >= 2*len(primaries) {
		return "", false
	}
	id = r.peers.FirstOf(table.Fallbacks(c.Slot), tried, bear)
	return id, id != ""
}
