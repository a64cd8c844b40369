package coordinator

import (
	"slices"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// plan finds the nodes that take part in a command, and refuses it when too few of them can be reached.
func (o *op) plan(b *batch, command *Command, table *ring.Table) {
	o.b, o.command, o.reqID = b, command, command.RequestID
	o.Slot, o.Func, o.Large, o.Origin = command.Slot, o, command.Large(), command.By
	o.writes = command.Mode&Write != 0
	if o.writes {
		b.c.writing[o.Slot].Add(1)
		if n := len(command.Known); n > 1 {
			o.ChangeBuf = b.changes.Take(n)
		}
	}
	o.assignReplicas(table)
	o.read.rule = ruleFor(command.Mode, o.choice, len(o.fallbacks), o.writes && o.mayBeStale())
	o.read.consults = o.choice.R > 1 && o.read.rule != readSkipped
	if !slices.Contains(o.primaries, b.c.Self) {
		o.runAsFallback()
		o.nonVoting = b.txn != nil && !b.anyUnhealthy(o.primaries)
		// A transaction must see the primaries' data, whatever R is.
		o.read.consults = o.read.consults || (b.txn != nil && command.Mode&Read != 0)
	}
	need := 1
	if command.Mode&Write != 0 {
		need = int(o.choice.W)
	}
	if command.Mode&Read != 0 {
		need = max(need, int(o.choice.R))
	}
	switch {
	case o.finished():
	case o.writes && b.maybeStale && b.c.Store.ClockAhead() && o.replaceable():
		o.move(ErrLagging)
	case o.writes && o.future != nil && !o.pendingReachable():
		o.refuse()
	case need > 1 || o.FallbackFor != nil:
		up := b.reachable(o.primaries)
		o.read.degraded = up < int(o.choice.R)
		if up < need && b.mayRegain(o.primaries, need) {
			o.move(ErrReconnecting)
		} else if up < need && up+b.reachable(o.fallbacks) < need {
			o.refuse()
		}
	}
}

// assignReplicas computes the command's placement from a ring.
func (o *op) assignReplicas(table *ring.Table) {
	o.table, o.primaries, o.future, o.fallbacks = table, table.Primaries(o.Slot), nil, nil
	o.command.AtFirstPrimary = len(o.primaries) > 0 && o.primaries[0] == o.b.c.Self
	if table.Changing() {
		o.future = table.Next(o.Slot)
	}
	o.choice = o.command.Quorum.Or(o.b.settings.Quorum).Within(len(o.primaries))
	if o.choice.R == 1 && o.b.c.lag.copiesKeyOf(o.command) {
		o.choice.R = uint8(min(2, len(o.primaries))) // a rollback may have dropped the key
	}
	if o.b.refreshes {
		o.choice.R = max(o.choice.R, uint8(len(o.primaries)/2+1))
	} else if o.choice.Strict < ring.Strict {
		o.fallbacks = table.Fallbacks(o.Slot)
	}
}

// pendingReachable reports whether a write can reach its quorum among the future primaries and their fallbacks. A node
// that has just started learns of a ring change before it has connected to all peers.
func (o *op) pendingReachable() bool {
	up := o.b.reachable(o.future)
	for _, id := range o.fallbacks {
		if !slices.Contains(o.future, id) && o.b.isUp(id) {
			up++
		}
	}
	return up >= o.pendingW()
}

// counts reports whether the local store counts towards a quorum among the given primaries. It does not if a newer ring
// has moved the command's slot to other nodes.
func (o *op) counts(primaries []ring.NodeID) bool {
	self := o.b.c.Self
	return slices.Contains(primaries, self) ||
		(o.FallbackFor != nil && !o.nonVoting && slices.Contains(o.fallbacks, self))
}

// refuse ends a command before anything was done, so that another node may be asked.
func (o *op) refuse() {
	if !o.b.refreshes && o.b.c.Peers.Reconnecting() {
		o.move(ErrReconnecting)
		return
	}
	o.b.c.Stats.ClusterDown.Add(1)
	o.fail(ErrClusterDown)
}

// move ends a command that the router will send again. The later commands of its slot must then follow it.
func (o *op) move(err error) {
	o.fail(err)
	o.moved, o.b.anyMoved = true, true
}

// moveFollowers moves the commands that come after a moved one of their slot.
func (b *batch) moveFollowers() {
	var moved object.SlotSet
	for i := range b.ops {
		if o := &b.ops[i]; o.moved {
			moved.Add(o.Slot)
		} else if !o.finished() && moved.Has(o.Slot) {
			o.move(ErrLagging)
		}
	}
}

// runAsFallback prepares an op for a node that is not a primary of the slot: it runs on hints owed to all primaries.
//
// A part of a transaction does so even under a strict quorum, because there may be no node that is a primary of all its
// keys. The local store then does not count: R primaries are read, and W must acknowledge.
func (o *op) runAsFallback() {
	if o.b.txn == nil && !slices.Contains(o.fallbacks, o.b.c.Self) {
		o.fail(ErrNotReplica)
		return
	}
	for _, id := range o.owners() {
		o.FallbackFor = append(o.FallbackFor, engine.Owner(id))
	}
}

// owners returns the current and the future primaries.
func (o *op) owners() []ring.NodeID {
	out := slices.Clone(o.primaries)
	for _, id := range o.future {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// readRule says whether a command reads from R replicas before it runs.
type readRule uint8

const (
	readSkipped    readRule = iota
	readBestEffort          // the command also runs when the replicas do not answer in time
	readAwaited             // the command also runs when replicas refuse the read, as one that is bootstrapping does
	readRequired
)

// ruleFor decides whether a command reads first.
//
// A blind write, such as a plain SET, supersedes only what the local store holds. If the store lacks an acknowledged
// write, the two become concurrent. So a blind write skips the read only under a sloppy quorum, and only where the
// store is not suspected to be stale. It waits for the read when the write needs the same replicas anyway.
func ruleFor(mode Mode, choice ring.Quorum, fallbacks int, stale bool) readRule {
	switch {
	case mode&Read != 0:
		return readRequired
	case mode&Write == 0, choice.R <= 1, !stale && choice.Strict < ring.Strict:
		return readSkipped
	case fallbacks == 0 && choice.W >= choice.R:
		return readAwaited
	default:
		return readBestEffort
	}
}

// mayBeStale reports whether the local store may lack acknowledged writes of the command's keys: this node was paused
// or cut off, or the slot's writes normally go through another node.
func (o *op) mayBeStale() bool {
	if o.b.maybeStale || o.command.isRetry() {
		return true
	}
	return o.b.txn == nil && o.b.firstUp(o.primaries) != o.b.c.Self
}

// firstUp is the first of the nodes that is connected, or none.
func (b *batch) firstUp(nodes []ring.NodeID) ring.NodeID {
	for _, id := range nodes {
		if id == b.c.Self || b.isUp(id) {
			return id
		}
	}
	return ""
}

// peerState is a peer's connectivity, as cached by a batch.
type peerState struct {
	id           ring.NodeID
	up           bool
	unresponsive bool
	slow         bool
}

// readPasses is the number of passes in which a read tries the primaries.
const readPasses = 3

// readPass returns the pass in which the peer is tried. A suspicion often ends within a millisecond, so slow is worse.
func (p peerState) readPass() int {
	switch {
	case p.slow:
		return 2
	case p.unresponsive:
		return 1
	}
	return 0
}

// reachable counts the nodes that can take part, this one included.
func (b *batch) reachable(nodes []ring.NodeID) int {
	n := 0
	for _, id := range nodes {
		if id == b.c.Self || b.isUp(id) {
			n++
		}
	}
	return n
}

// mayRegain reports whether enough primaries may be about to reconnect. Waiting for them is better than a quorum of
// fallbacks, whose writes a read could miss.
func (b *batch) mayRegain(primaries []ring.NodeID, need int) bool {
	for _, id := range primaries {
		if up, _ := b.c.Peers.Reach(string(id)); up || id == b.c.Self || b.c.Peers.JustLost(string(id)) {
			need--
		}
	}
	return need <= 0
}

// isUp reports whether a node was reachable when the batch first checked.
func (b *batch) isUp(id ring.NodeID) bool { return b.peer(id).up }

func (b *batch) peer(id ring.NodeID) peerState {
	for i := range b.up {
		if b.up[i].id == id {
			return b.up[i]
		}
	}
	up, silence := b.c.Peers.Reach(string(id))
	b.up = append(b.up, peerState{id, up, silence > 0, b.c.Slow(id)})
	return b.up[len(b.up)-1]
}

// anyUnhealthy reports whether any of the nodes is down or unresponsive.
func (b *batch) anyUnhealthy(nodes []ring.NodeID) bool {
	return slices.ContainsFunc(nodes, func(id ring.NodeID) bool {
		peer := b.peer(id)
		return id != b.c.Self && (!peer.up || peer.unresponsive)
	})
}
