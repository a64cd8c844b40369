// Package barrier finds out how many copies the acknowledged writes have, for WAIT and WAITAOF.
//
// A client's writes are coordinated and stored by any nodes, and remembering which would cost every write. So the
// result is a lower bound for all keys (count.go). An acknowledged write has W copies, which answers most calls.
// Beyond that, each node waits for what it has replicated, and names the peers that have all of that:
//
//	client's node ── drain ──▶ each node ── probe, after its writes ──▶ each peer
//	              ── sync ───▶ each node
//
// A node that is down cannot tell which of its last writes have reached only W stores, so those are overcounted.
package barrier

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/peers"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
)

// Barrier is safe for concurrent use.
type Barrier struct {
	Peers *peers.Peers
	Store *engine.Store
	// Probe reports when a peer has stored what this node has sent it, or that it has not answered.
	Probe func(peer ring.NodeID, done func(ok bool))
	// Unrepaired reports whether a peer may still lack a write that it has missed since some time.
	Unrepaired func(peer ring.NodeID, since time.Time) bool
}

// Writes describes the acknowledged writes of a client. The zero value stands for all that used the configured quorum.
type Writes struct {
	Since time.Time
	// W is the lowest that the client has chosen, or 0.
	W uint8
}

// Replicas returns how many replicas the writes have besides a first copy. If no node lacks any, that is the number of
// other nodes, even above N. It may stop counting at want, and does when ctx ends.
func (b *Barrier) Replicas(ctx context.Context, writes Writes, want int) int {
	answered, c := len(b.probe(ctx, want)), b.counter(writes)
	if answered < c.w || !b.Peers.AllSpeak(transport.VersionBarrier) {
		return answered
	}
	complete := b.drain(ctx, writes)
	if c.missing(complete) == 0 {
		return answered
	}
	return min(answered, max(c.w, c.inEveryGroup(complete))-1)
}

// Sync has the nodes sync their logs, and returns on how many disks the writes are then. It stops as Replicas does.
func (b *Barrier) Sync(ctx context.Context, writes Writes, want int) (disks int, err error) {
	if b.Peers.IsStandalone() || !b.Peers.AllSpeak(transport.VersionBarrier) {
		synced, err := b.syncStore()
		return len(synced), err
	}
	c := b.counter(writes)
	if want <= c.w {
		synced := b.syncNodes(ctx, func(synced nodes) bool { return c.acknowledged(synced) >= want })
		if disks = c.acknowledged(synced); disks >= want {
			return disks, nil
		}
	}
	complete := b.drain(ctx, writes)
	synced := b.syncNodes(ctx, func(nodes) bool { return false })
	complete = slices.DeleteFunc(complete, synced.lacks)
	return max(disks, c.acknowledged(synced), c.inEveryGroup(complete)), nil
}

// connected returns the members that this node can reach, itself included.
func (b *Barrier) connected() (all nodes) {
	for _, n := range b.Peers.Ring().Nodes() {
		if !n.Gone() && b.Peers.IsReachable(n.ID) {
			all = append(all, n.ID)
		}
	}
	return all
}

func (b *Barrier) counter(writes Writes) counter {
	return newCounter(b.Peers.Ring(), b.Peers.Settings().Quorum.W, writes.W)
}

// probe returns up to limit peers that have stored what this node has sent them.
func (b *Barrier) probe(ctx context.Context, limit int) (answered nodes) {
	others := slices.DeleteFunc(b.connected(), func(id ring.NodeID) bool { return id == b.Peers.Self })
	ask := func(id ring.NodeID, done func(nodes)) {
		b.Probe(id, func(ok bool) {
			if ok {
				done(nodes{id})
			} else {
				done(nil)
			}
		})
	}
	for confirmed := range b.gather(ctx, others, ask) {
		if answered = append(answered, confirmed...); len(answered) >= limit {
			break
		}
	}
	return answered
}

// drain returns the nodes that have all of the writes that belong on them, or none unless all connected nodes answer.
func (b *Barrier) drain(ctx context.Context, writes Writes) nodes {
	asked, answers := b.connected(), 0
	complete := slices.Clone(asked)
	request := binary.AppendUvarint([]byte{opDrain}, uint64(time.Since(writes.Since)))
	for confirmed := range b.gather(ctx, asked, b.sender(request)) {
		complete = slices.DeleteFunc(complete, confirmed.lacks)
		answers++
	}
	if answers < len(asked) {
		return nil
	}
	return complete
}

// syncNodes returns the nodes that have synced, as soon as they are enough.
func (b *Barrier) syncNodes(ctx context.Context, enough func(nodes) bool) (synced nodes) {
	for confirmed := range b.gather(ctx, b.connected(), b.sender([]byte{opSync})) {
		if synced = append(synced, confirmed...); enough(synced) {
			break
		}
	}
	return synced
}
