// Package route sends commands to their coordinators: the first reachable node of each slot's preference list, or the
// next one if that is slow or lost.
//
// Start reading at Router.Execute. dispatch.go and attempt.go track a batch that involves other nodes, hedge.go decides
// when to try the next node, and retry.go when to start over. handover.go moves slots between coordinators when nodes
// come and go.
package route

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
)

// Options are the dependencies of a Router.
type Options struct {
	Peers       *peers.Peers
	Store       *engine.Store
	Coordinator *coordinator.Coordinator
}

// Router sends commands to their coordinators, which may be this node. It is safe for concurrent use.
type Router struct {
	// Forwarded counts commands sent to another node, and Failovers those hedged to the next node of their list.
	Forwarded, Failovers atomic.Uint64

	peers       *peers.Peers
	store       *engine.Store
	coordinator *coordinator.Coordinator
	backoff     atomic.Int32 // remaining batches without follower reads
	reroutes    reroutes
	dispatches  sync.Pool
}

// New returns a Router.
func New(o Options) *Router {
	return &Router{peers: o.Peers, store: o.Store, coordinator: o.Coordinator}
}

// Execute runs each command at the coordinator of its slot: the first node of its preference list that can be
// reached. It returns true when all are done; otherwise done is called once, later, from another goroutine.
func (r *Router) Execute(batch []*coordinator.Command, done func()) bool {
	phase := r.coordinator.InFlight.Begin() // before the route is chosen: see Handover
	for _, c := range batch {
		c.RequestID = dedup.RequestID{} // a blocking command runs many times
	}
	table, maxSilence := r.peers.Ring(), r.MaxSilence(batch)
	others := r.store.DiskNearlyFull() || r.coordinator.MayBlock() // another node may have to take over
	// leads is set once this node is found to coordinate the slots of which it is the first primary.
	leads := false
	for _, c := range batch {
		first := slices.Index(table.Primaries(c.Slot), r.peers.Self) == 0
		if first && leads {
			continue
		}
		if id, _ := r.CoordinatorOf(table, c, nil, maxSilence); id != r.peers.Self || others {
			if !others && !slices.ContainsFunc(batch, writes) {
				if chosen := r.chooseFollowerReads(table, batch); chosen {
					break
				}
			}
			return r.dispatch(table, batch, maxSilence, phase, done)
		}
		leads = leads || (first && r.peers.IsCoordinating(r.peers.Self))
		if len(table.Nodes()) == 1 {
			break // all slots have the same coordinator
		}
	}
	return r.executeHere(batch, phase, done)
}

// executeHere is Execute for a batch that this node can most likely run.
func (r *Router) executeHere(batch []*coordinator.Command, phase uint32, done func()) bool {
	return r.coordinator.Execute(batch, func() {
		if r.dispatchRest(batch, phase, done) && done != nil {
			done()
		}
	}) && r.dispatchRest(batch, phase, done)
}

// dispatchRest routes the unconfirmed follower reads, the writes that were rolled back, and the commands for which this
// node is too far behind or has yet to reconnect. It reports whether the batch is done.
func (r *Router) dispatchRest(batch []*coordinator.Command, phase uint32, done func()) bool {
	var rest []*coordinator.Command
	for _, c := range batch {
		if c.Err != nil && (c.FollowerRead || mustMove(c.Err)) {
			c.Err, c.RequestID, rest = nil, c.RequestID.Next(), append(rest, c)
		}
		c.FollowerRead = false
	}
	if len(rest) == 0 {
		r.coordinator.InFlight.End(phase)
		return true
	}
	r.backoff.Store(followerReadBackoff)
	return r.dispatch(r.peers.Ring(), rest, r.MaxSilence(rest), phase, done)
}

func mustMove(err error) bool {
	return errors.Is(err, coordinator.ErrLagging) || errors.Is(err, coordinator.ErrReconnecting) ||
		errors.Is(err, errLate)
}

// dispatch is Execute for commands that other nodes may have to run.
func (r *Router) dispatch(
	table *ring.Table, batch []*coordinator.Command, maxSilence time.Duration, phase uint32, done func(),
) bool {
	g := r.newDispatch(batch)
	defer g.unref()
	g.done, g.maxSilence, g.phase = done, maxSilence, phase
	return g.start(table)
}

func writes(c *coordinator.Command) bool { return c.Mode&coordinator.Write != 0 }

// MaxSilence returns how long a node may be unresponsive before a batch goes to the next one first. Reads may go to any
// replica. Writes bypass a node only after nearly the whole failover delay, because two coordinators for one slot can
// create siblings.
func (r *Router) MaxSilence(batch []*coordinator.Command) time.Duration {
	if slices.ContainsFunc(batch, writes) {
		return r.peers.WriteSilence()
	}
	return 0
}

// CoordinatorOf returns the first reachable node of the command's preference list that is not in tried, or "" if there
// is none or enough have been tried. A fallback is chosen only if no primary is left and the quorum is sloppy.
func (r *Router) CoordinatorOf(
	table *ring.Table, c *coordinator.Command, tried []ring.NodeID, maxSilence time.Duration,
) (id ring.NodeID, fallback bool) {
	primaries := table.Primaries(c.Slot)
	id = r.peers.FirstOf(primaries, tried, maxSilence)
	if id != "" {
		if id != primaries[0] {
			r.noteRoute(table, c.Slot, id)
		}
		return id, false
	}
	if c.Quorum.Or(r.peers.Settings().Quorum).Strict >= ring.Strict || len(tried) >= 2*len(primaries) {
		return "", false
	}
	id = r.peers.FirstOf(table.Fallbacks(c.Slot), tried, maxSilence)
	return id, id != ""
}
