package cluster

import (
	"context"
	"iter"

	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/keyspace"
	"github.com/kindredkv/kindred/cluster/metadata"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/rebalance"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// What the protocol layer asks of a node, each answered by the part that knows.

// Execute runs each command at the coordinator of its slot. It returns true when all are done; otherwise done is called once, later, from
// another goroutine.
func (n *Node) Execute(batch []*Command, done func()) bool { return n.router.Execute(batch, done) }

// Here runs bodies that only read, on keys of any slots. It reports false where other nodes may hold some of them, where a write has come between, or the
// store has an error.
func (n *Node) Here(bodies iter.Seq[engine.Body]) bool {
	return n.store.Sole() && n.store.ViewAtOnce(bodies)
}

// Sole reports whether Here would run a body.
func (n *Node) Sole() bool { return n.store.Sole() }

// Hold keeps what is executed from now on waiting until Release, so that it runs, and is sent, together. Every Hold is
// followed by one Release, soon.
func (n *Node) Hold() { n.coordinator.Hold() }

// Release ends a Hold.
func (n *Node) Release() { n.coordinator.Release() }

// Scan makes one step of an iteration over keys.
func (n *Node) Scan(ctx context.Context, r keyspace.ScanRequest) (keyspace.ScanResult, error) {
	return n.keyspace.Scan(ctx, r)
}

// Count counts the keys of a database. Slot is that of keyspace.OneSlot. The choice is completed by the node's own.
func (n *Node) Count(ctx context.Context, db uint8, scope keyspace.Scope, slot object.Slot, choice quorum.Choice) (keyspace.KeyCount, error) {
	return n.keyspace.Count(ctx, db, scope, slot, choice)
}

// RandomKey is some key of a database; false when there is none.
func (n *Node) RandomKey(ctx context.Context, db uint8, choice quorum.Choice) (string, bool, error) {
	return n.keyspace.RandomKey(ctx, db, choice)
}

// Flush removes all keys of a database, or of all databases when db is negative.
func (n *Node) Flush(ctx context.Context, db int) error { return n.keyspace.Flush(ctx, db) }

// Evicting reports that keys are being evicted, so that there will be room.
func (n *Node) Evicting() bool { return n.sweeper.Evicting() }

// Happened tells what a command did to keys that had several coordinators.
func (n *Node) Happened(list []events.Event) { n.events.Happened(list) }

// Databases leads to the numbers that databases are stored under.
func (n *Node) Databases() *metadata.Databases { return n.databases.Mapping() }

// SwapDatabases exchanges two databases, by the numbers that clients know.
func (n *Node) SwapDatabases(ctx context.Context, a, b uint8) error {
	return n.databases.Swap(ctx, a, b)
}

// Where asks every node of a key's preference list what it holds of it.
func (n *Node) Where(ctx context.Context, key object.Key) []keyspace.Replica {
	return n.inspector.Where(ctx, key)
}

// Steward is the node that does what one node does for all. It is empty where this node reaches no more than half of the members.
func (n *Node) Steward() string {
	nodes, up := n.peers.Ring().Nodes(), 0
	for _, node := range nodes {
		if !node.Gone() && n.peers.Reaches(node.ID) {
			up++
		}
	}
	if 2*up <= len(nodes) {
		return ""
	}
	return string(n.peers.Steward(n.peers.Ring()))
}

// Ring is the placement of slots in force.
func (n *Node) Ring() *ring.Table { return n.peers.Ring() }

// Tokens are the positions of a node on the ring, in order. The node is named as in a reshape.Change.
func (n *Node) Tokens(node string) ([]uint64, error) { return n.planner.Tokens(node) }

// RingStage adds a change to those that RingCommit begins together.
func (n *Node) RingStage(change rebalance.Change) error { return n.planner.Stage(change) }

// RingClear forgets the staged changes.
func (n *Node) RingClear() { n.planner.Clear() }

// RingPlan tells what the staged changes would come to.
func (n *Node) RingPlan() (rebalance.Plan, error) { return n.planner.Plan() }

// RingCommit begins changes of the ring, all together. Without any it begins those that are staged.
func (n *Node) RingCommit(changes ...rebalance.Change) error { return n.planner.Commit(changes...) }

// RingStatus tells how far the change of the ring under way has come.
func (n *Node) RingStatus() rebalance.Status { return n.rebalancer.Status() }

// Transfers describes how far this node is filled by the change of the ring under way, and tells how many keys and bytes came
// page by page since the node started.
func (n *Node) Transfers() (list []rebalance.Transfer, keys, bytes int64) {
	return n.rebalancer.Transfers()
}

// Quiet reports that no write is under way that this node coordinates, and no step on several keys.
func (n *Node) Quiet() bool { return n.coordinator.Quiet() }

// Joining reports whether this node has yet to become a member.
func (n *Node) Joining() bool { return n.peers.Joining() }

// SetBacklog bounds the memory for the latest changes of large collections, in bytes.
func (n *Node) SetBacklog(bytes int64) { n.peers.SetBacklog(bytes) }
