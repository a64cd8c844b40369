package cluster

import (
	"context"
	"iter"
	"slices"

	"github.com/kindredkv/kindred/cluster/barrier"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// The operations that the protocol layer calls. Each delegates to a subpackage.

// Execute runs each command at the coordinator of its slot. It returns true when all are done; otherwise done is called
// once, later, from another goroutine.
func (n *Node) Execute(batch []*Command, done func()) bool {
	if n.regions.Routes() {
		return n.executeRouted(batch, done)
	}
	return n.executeHere(batch, done)
}

func (n *Node) executeHere(batch []*Command, done func()) bool {
	if err := n.peers.Removed(); err != nil {
		for _, c := range batch {
			c.Err = err
		}
		return true
	}
	if slices.ContainsFunc(batch, n.isSerial) {
		return n.executeMixed(batch, done)
	}
	return n.executeOrdinary(batch, done)
}

func (n *Node) executeOrdinary(batch []*Command, done func()) bool {
	table := n.coordinator.StandaloneRing()
	if n.draining() {
		return delay(func() bool { return n.executeOrdinary(batch, done) }, done)
	}
	if table != nil {
		return n.coordinator.ExecuteStandalone(table, batch, nil, done)
	}
	n.isolateReadsBeforeWrites(batch)
	if slices.ContainsFunc(batch, needsOrder) {
		return n.executeOrdered(batch, done)
	}
	return n.router.Execute(batch, done)
}

// StandaloneStore returns the store if commands that are not serial need no peer or region, and otherwise nil.
// The store itself stops running them in place before it serves a new peer or starts a journal.
func (n *Node) StandaloneStore() *engine.Store {
	if n.coordinator.StandaloneRing() == nil || n.regions.Routes() || n.draining() {
		return nil
	}
	return n.store
}

// EvictInPlace makes up for what commands have written in place, if the store is full.
func (n *Node) EvictInPlace() { n.sweeper.EvictInPlace() }

// ReportUses tells the coordinators of some keys, which decide on their eviction, that a transaction has used them.
func (n *Node) ReportUses(keys []object.Key) { n.sweeper.ReportUses(keys, n.writeCoordinator) }

// ViewLocal runs read-only functions on keys of any slots, directly on the local store. It returns false if the node is
// not standalone, a write intervened, or the store failed.
func (n *Node) ViewLocal(funcs iter.Seq[engine.Func]) bool {
	return n.store.Standalone() && !n.draining() && n.store.ViewAtOnce(funcs)
}

// Standalone reports whether the store has no peers, which ViewLocal requires.
func (n *Node) Standalone() bool { return n.store.Standalone() }

// OverlappingQuorum returns a strict quorum whose reads see its writes, whatever the configured one is.
func (n *Node) OverlappingQuorum() ring.Quorum { return n.peers.OverlappingQuorum() }

// RaiseReadQuorum raises R towards that of OverlappingQuorum, as far as primaries are reachable.
func (n *Node) RaiseReadQuorum(choice ring.Quorum) ring.Quorum {
	return n.keyspace.RaiseReadQuorum(choice)
}

// MayMissWrites reports whether a flush would miss so many primaries that acknowledged writes could survive it.
func (n *Node) MayMissWrites() bool { return n.keyspace.MayMissWrites() }

// Hold queues subsequent commands until Release, so that they share commits and messages. Every Hold must be followed
// promptly by one Release.
func (n *Node) Hold() { n.coordinator.Hold() }

// Release ends a Hold.
func (n *Node) Release() { n.coordinator.Release() }

// Scan returns the next page of a key scan.
func (n *Node) Scan(ctx context.Context, r keyspace.ScanRequest) (keyspace.ScanResult, error) {
	return n.awaitKeyspace().Scan(ctx, r)
}

// Count counts the keys of a database. slot is used with keyspace.OneSlot. Unset fields of choice default to the node's
// settings.
func (n *Node) Count(
	ctx context.Context, db uint8, scope keyspace.Scope, slot object.Slot, choice ring.Quorum,
) (keyspace.KeyCount, error) {
	counts, err := n.awaitKeyspace().Count(ctx, []uint8{db}, scope, slot, choice)
	return counts[0], err
}

// CountEach is Count for several databases, in one round trip.
func (n *Node) CountEach(
	ctx context.Context, dbs []uint8, scope keyspace.Scope, choice ring.Quorum,
) ([]keyspace.KeyCount, error) {
	return n.awaitKeyspace().Count(ctx, dbs, scope, 0, choice)
}

// OwnScope lists the slots that this node coordinates, for commands that run on another.
func (n *Node) OwnScope() keyspace.Scope { return n.keyspace.Assignment().Own }

// RandomKey returns a random key of a database, or false if it is empty.
func (n *Node) RandomKey(ctx context.Context, db uint8, choice ring.Quorum) (string, bool, error) {
	return n.awaitKeyspace().RandomKey(ctx, db, choice)
}

// Flush removes all keys of a database, or of all databases when db is negative.
func (n *Node) Flush(db int) error { return n.awaitKeyspace().Flush(db) }

// Evicting reports whether eviction is in progress, so that memory will become available.
func (n *Node) Evicting() bool { return n.sweeper.Evicting() }

// HeldByReplica reports whether writers should wait for the eviction of another node.
func (n *Node) HeldByReplica() bool { return n.sweeper.HeldByReplica() }

// PublishEvents publishes the keyspace events of a command whose keys had several coordinators.
func (n *Node) PublishEvents(list []pubsub.Event) { n.events.PublishEvents(list) }

// EventOrder publishes the keyspace events of the commands that this node runs.
func (n *Node) EventOrder() *pubsub.EventOrder { return n.coordinator.Events }

// Databases returns the mapping from clients' database numbers to stored ones.
func (n *Node) Databases() *metadata.Databases { return n.databases.Mapping() }

// Swaps returns how often this node has seen a database, by the number that clients know, get other keys.
func (n *Node) Swaps(db uint8) uint32 { return n.databases.Swaps(db) }

// ExpireNow removes what has expired of some keys, except those with another home region. It blocks, and may fail.
func (n *Node) ExpireNow(keys []object.Key) {
	remote := func(key object.Key) bool { return n.regions.LivesElsewhere([]byte(key.Name)) }
	n.sweeper.ExpireNow(slices.DeleteFunc(keys, remote))
}

// SwapDatabases exchanges two databases, by the numbers that clients know.
func (n *Node) SwapDatabases(a, b uint8) error {
	if n.consensus.Serial.Possible(ring.Quorum{}) && !n.Standalone() {
		return ErrSwapSerial
	}
	return n.databases.Swap(a, b)
}

// Where asks every node of a key's preference list what it holds for the key.
func (n *Node) Where(ctx context.Context, key object.Key) []keyspace.Replica {
	return n.inspector.Where(ctx, key)
}

// Claimant returns the node that runs cluster-wide tasks, or "" if this node does not reach a majority of the members.
func (n *Node) Claimant() string {
	nodes, up := n.peers.Ring().Nodes(), 0
	for _, node := range nodes {
		if !node.Gone() && n.peers.IsReachable(node.ID) {
			up++
		}
	}
	if 2*up <= len(nodes) {
		return ""
	}
	return string(n.peers.Claimant(n.peers.Ring()))
}

// Ring returns the current placement of slots.
func (n *Node) Ring() *ring.Table { return n.peers.Ring() }

// Tokens returns a node's ring positions in order. The node is named as in a rebalance.Change.
func (n *Node) Tokens(node string) ([]uint64, error) { return n.planner.Tokens(node) }

// RingStage adds a change to those that RingCommit begins together.
func (n *Node) RingStage(change rebalance.Change) error { return n.planner.Stage(change) }

// RingClear forgets the staged changes.
func (n *Node) RingClear() { n.planner.Clear() }

// RingPlan previews the effect of the staged changes.
func (n *Node) RingPlan() (rebalance.Plan, error) { return n.planner.Plan() }

// RingCommit starts the given ring changes together, or the staged ones if none are given.
func (n *Node) RingCommit(changes ...rebalance.Change) error { return n.planner.Commit(changes...) }

// RingStatus returns the progress of the current ring change.
func (n *Node) RingStatus() rebalance.Status { return n.rebalancer.Status() }

// Transfers returns this node's bootstrap progress in the current ring change, and the keys and bytes streamed to it
// since it started.
func (n *Node) Transfers() (list []rebalance.Transfer, keys, bytes int64) {
	return n.rebalancer.Transfers()
}

// Quiet reports whether this node is coordinating no write and no transaction.
func (n *Node) Quiet() bool { return n.coordinator.Quiet() && n.consensus.Quiet() }

// Joining reports whether this node has yet to become a member.
func (n *Node) Joining() bool { return n.peers.Joining() }

// SetBacklog limits the memory for recent deltas of large objects, in bytes.
func (n *Node) SetBacklog(bytes int64) { n.peers.SetBacklog(bytes) }

// Writes describes the acknowledged writes of a client.
type Writes = barrier.Writes

// WaitReplicas is [barrier.Barrier.Replicas].
func (n *Node) WaitReplicas(ctx context.Context, writes Writes, want int) int {
	return n.barrier.Replicas(ctx, writes, want)
}

// Sync is [barrier.Barrier.Sync].
func (n *Node) Sync(ctx context.Context, writes Writes, want int) (disks int, err error) {
	return n.barrier.Sync(ctx, writes, want)
}
