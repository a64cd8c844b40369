package cluster

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
)

// Transactions, and commands that read before they write, are ordered by a majority's vote whenever they need two
// stores anyway. This file chooses them; all other commands on ordinary keys are leaderless.

// ordersWrites reports whether writes with a quorum are ordered.
func (n *Node) ordersWrites(choice ring.Quorum) bool {
	settings, table := n.peers.Settings(), n.peers.Ring()
	replicas := len(table.Primaries(0))
	if table.Settling() { // other nodes may still use the old placement
		replicas = max(replicas, len(table.Next(0)))
	}
	return !settings.Unordered && choice.Or(settings.Quorum).Within(replicas).W > 1 &&
		n.peers.AllSpeak(transport.VersionOrdered)
}

// ordersReads reports whether reads of several slots with a quorum wait for ordered transactions. With R=1 they must
// work without a majority.
func (n *Node) ordersReads(choice ring.Quorum) bool {
	return choice.Or(n.peers.Settings().Quorum).R > 1 && n.ordersWrites(choice)
}

// needsOrder includes every write of a replayed stream. After a failure another node repeats it, and a copy that only
// the failed node had stored would then take effect again on its return.
func needsOrder(c *Command) bool {
	return (c.Mode&Write != 0 && c.Mode&(Read|Replay) != 0) || c.Mode&Isolated != 0
}

// isolateReadsBeforeWrites orders each read of several keys that a write of its slot follows. Its coordinator could not
// have it ordered afterwards, as it does with other such reads: it would see that write.
func (n *Node) isolateReadsBeforeWrites(batch []*Command) {
	first := slices.IndexFunc(batch, (*Command).ReadsSeveralKeys)
	if first < 0 {
		return
	}
	var written object.SlotSet
	for _, c := range slices.Backward(batch[first:]) {
		if c.Mode&Write != 0 {
			written.Add(c.Slot)
		} else if c.ReadsSeveralKeys() && written.Has(c.Slot) && n.ordersReads(c.Quorum) {
			c.Mode |= Isolated
		}
	}
}

// orderer implements coordinator.Orderer.
type orderer struct{ *Node }

// ForeignChanges includes takeovers, because a new leader applies the changes that it adopts as its own.
func (n orderer) ForeignChanges(slot object.Slot) uint32 {
	takeovers := n.consensus.Ordered.Counters().Takeovers + n.consensus.Serial.Counters().Takeovers
	return n.store.ForeignMerges(slot) + uint32(takeovers)
}

func (n orderer) OrdersReads(choice ring.Quorum) bool { return n.ordersReads(choice) }

func (n orderer) Read(batch []*Command, done func()) {
	alike := func(a, b *Command) bool { return a.Quorum == b.Quorum }
	inTurns(batch, done, alike, func(run []*Command, ran func()) bool {
		n.consensus.Ordered.Execute(run, ran)
		return false
	})
}

// isBulky reports whether a command's change is known to be too large for a vote. One on a part of a string that
// regions share has the whole string.
func (n *Node) isBulky(c *Command) bool {
	if c.Mode&Patches != 0 && n.store.SharesLongString(c.Key(c.FirstKey)) {
		return true
	}
	return c.Large()
}

// executeOrdered is Execute for ordinary commands of which some need order.
func (n *Node) executeOrdered(batch []*Command, done func()) bool {
	alike := func(a, b *Command) bool { return a.Quorum == b.Quorum && n.isBulky(a) == n.isBulky(b) }
	return inTurns(batch, done, alike, func(run []*Command, ran func()) bool {
		first := run[0]
		if n.isBulky(first) || !n.ordersWrites(first.Quorum) ||
			(first.Mode&Isolated != 0 && !n.ordersReads(first.Quorum)) {
			return n.router.Execute(run, ran)
		}
		ordered, others := divide(run)
		if len(ordered) == 0 {
			return n.router.Execute(run, ran)
		}
		if len(others) > 0 {
			ran = afterBoth(ran)
			n.executeLeaderless(others, ran)
		}
		n.consensus.Ordered.Execute(ordered, func() { n.executeRefused(takeUnordered(ordered), ran) })
		return false
	})
}

// divide separates the commands of the slots in which any command needs order.
func divide(batch []*Command) (ordered, others []*Command) {
	if !slices.ContainsFunc(batch, func(c *Command) bool { return !needsOrder(c) }) {
		return batch, nil
	}
	var slots object.SlotSet
	for _, c := range batch {
		if needsOrder(c) {
			slots.Add(c.Slot)
		}
	}
	for _, c := range batch {
		if slots.Has(c.Slot) {
			ordered = append(ordered, c)
		} else {
			others = append(others, c)
		}
	}
	return ordered, others
}

// afterBoth returns a function whose second call calls done.
func afterBoth(done func()) func() {
	var first atomic.Bool
	return func() {
		if second := first.Swap(true); second {
			done()
		}
	}
}

// takeUnordered returns the commands that could not be ordered, without their error. If any writes, none fails over: a
// retry relies on the other replicas, which are usually failing too by now.
func takeUnordered(batch []*Command) (unordered []*Command) {
	for _, c := range batch {
		if errors.Is(c.Err, coordinator.ErrUnordered) {
			c.Err, unordered = nil, append(unordered, c)
		}
	}
	if slices.ContainsFunc(unordered, func(c *Command) bool { return c.Mode&Write != 0 }) {
		for _, c := range unordered {
			c.Mode |= coordinator.AtMostOnce
		}
	}
	return unordered
}

// executeRefused runs commands that could not be ordered. The reason may be a pattern that has made them serial.
func (n *Node) executeRefused(batch []*Command, done func()) {
	if !slices.ContainsFunc(batch, n.isSerial) {
		n.executeLeaderless(batch, done)
	} else if finished := n.executeMixed(batch, done); finished {
		done()
	}
}

func (n *Node) executeLeaderless(batch []*Command, done func()) {
	if len(batch) == 0 {
		done()
	} else if finished := n.router.Execute(batch, done); finished {
		done()
	}
}

// maxOrderedKeys bounds an ordered transaction, which locks whole slots.
const maxOrderedKeys = 10_000

func (n *Node) isOrderedTxn(s *Txn) bool {
	return !n.store.Standalone() && len(s.Keys) > 0 && len(s.Keys) <= maxOrderedKeys && !s.Blind &&
		n.ordersWrites(s.Quorum) && (!s.ReadOnly || n.ordersReads(s.Quorum))
}

func (n *Node) runOrderedTxn(s *Txn, done func()) {
	n.consensus.Ordered.RunTxn(s, func() {
		if !errors.Is(s.Err, coordinator.ErrUnordered) || s.Splits {
			done()
		} else if n.HasSerialKey(s.Quorum, s.Keys) {
			n.runSerialTxn(s, done)
		} else if finished := n.txns.Start(s, done); finished {
			done()
		}
	})
}
