package coordinator

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// Package serial replaces the run phase by a vote. This file lends it the other two phases, and keeps its writes apart
// from those of this package.

// Refresh runs only the read phase of commands, with at least a majority of the primaries. It calls done, possibly
// before it returns, when the local store has all acknowledged writes of their keys or a command has an error.
func (c *Coordinator) Refresh(commands []*Command, done func()) {
	if c.replica.inDoubt.overdue() {
		resume := func(bool) { c.running.resume(commands, done, func() { c.refresh(commands, done) }) }
		if waits := c.replica.inDoubt.wait(commands, c.Settings().Timeout/2, resume); waits {
			return
		}
	}
	c.refresh(commands, done)
}

func (c *Coordinator) refresh(commands []*Command, done func()) {
	b, table, n := c.newBatch(len(commands), done), c.Ring(), 0
	b.refreshes = true
	for i, command := range commands {
		command.shareName(&b.names)
		if i == 0 || !command.repeatsKeyOf(commands[i-1]) {
			b.ops[n].planRefresh(b, command, table)
			n++
		}
	}
	b.ops = b.ops[:n]
	b.readReplicas()
	callIfFinished(b.detach(), done)
}

func (c *Command) repeatsKeyOf(before *Command) bool {
	return c.FirstKey == c.LastKey && c.Key(c.FirstKey) == before.Key(before.FirstKey)
}

func (o *op) planRefresh(b *batch, command *Command, table *ring.Table) {
	o.b, o.command, o.Slot = b, command, command.Slot
	o.assignReplicas(table)
	o.read.rule, o.read.consults = readRequired, true
	switch {
	case !slices.Contains(o.primaries, b.c.Self):
		o.fail(ErrNotReplica)
	case b.reachable(o.primaries) < int(o.choice.R):
		o.fail(ErrClusterDown)
	}
}

// CountsForReads reports whether the local store counts towards the read quorum of all its keys, without waiting.
func (c *Coordinator) CountsForReads() bool {
	return !c.Incomplete() && !c.replica.inDoubt.overdue() && !c.replica.refusals.some.Load()
}

// MayRollBack reports whether a key has a change that only this store holds, and may yet discard.
// Refresh waits for the outcome.
func (c *Coordinator) MayRollBack(key object.Key) bool { return c.replica.unshared.Has(key) }

// Replicate runs only the replicate phase, for changes that the local store has. It calls done, possibly before it
// returns, with whether they have their write quorum.
func (c *Coordinator) Replicate(changes []engine.Proposal, choice ring.Quorum, done func(stored bool)) {
	commands, table := make([]Command, len(changes)), c.Ring()
	ended := func() { done(!slices.ContainsFunc(commands, func(c Command) bool { return c.Err != nil })) }
	b := c.newBatch(len(changes), ended)
	b.writes = true
	for i := range changes {
		commands[i] = Command{Slot: changes[i].Slot, Mode: Write, Quorum: choice}
		o := &b.ops[i]
		o.b, o.command, o.Slot = b, &commands[i], changes[i].Slot
		o.assignReplicas(table)
		o.state, o.Changes = opRan, []engine.Change{changes[i].Change()}
	}
	b.replicate()
	callIfFinished(b.detach(), ended)
}

// Merging counts a peer's changes that are on their way into the local store. Its later reads are served behind them.
func (c *Coordinator) Merging(peer ring.NodeID, by int64) { c.replica.mergingOf(string(peer)).Add(by) }

// Gate returns the gate that this package's writes pass.
func (c *Coordinator) Gate() *Gate { return &c.gate }

// Block delays this package's commands on distinct keys, reads too, until unblock is called or the timeout has passed.
// Meanwhile the caller's side holds their slots.
func (c *Coordinator) Block(by Side, keys []object.Key) (unblock func()) {
	id := LockID{Began: math.MaxUint64 - c.blocks.Add(1)} // younger than any transaction, so those wait
	slots := slotsOf(keys)
	c.gate.force(by, slots) // for a transaction that already has the key locks
	c.locks.Acquire(id, keys, true, func() {})
	c.locks.OnRelease(id, func() { c.gate.Leave(by, slots) })
	timer := time.AfterFunc(c.Settings().Timeout, func() { c.locks.Release(id) })
	return func() {
		timer.Stop()
		c.locks.Release(id)
	}
}

// usualWrites is the number of a batch's slots that are listed without allocating.
const usualWrites = 64

func appendWrittenSlots(slots []object.Slot, commands []*Command) []object.Slot {
	for _, command := range commands {
		if command.Mode&Write != 0 {
			slots = append(slots, command.Slot)
		}
	}
	return slots
}

// passGate is Execute from the gate on. If anything is in the way, each slot's commands wait on their own. A batch that
// held or awaited several slots could deadlock with a transaction that takes them one by one.
func (c *Coordinator) passGate(commands []*Command, done func()) bool {
	if passed := c.tryPass(commands); passed {
		return c.begin(commands, nil, true, done)
	}
	bySlot := map[object.Slot][]*Command{}
	for _, command := range commands {
		bySlot[command.Slot] = append(bySlot[command.Slot], command)
	}
	var left atomic.Int64
	left.Store(int64(len(bySlot)) + 1)
	ended := func() { callIfFinished(left.Add(-1) == 0, done) }
	for _, part := range bySlot {
		slots, run := appendWrittenSlots(nil, part), func() { callIfFinished(c.passLocks(part, ended), ended) }
		if entered := c.gate.TryEnter(Leaderless, slots); entered {
			run()
		} else {
			c.gate.Enter(Leaderless, slots, false, c.Settings().Timeout/2, func(bool) {
				c.running.resume(part, ended, run)
			})
		}
	}
	return left.Add(-1) == 0
}

// tryPass does what passGate and waitForLocks do for commands that need not wait, and otherwise nothing.
func (c *Coordinator) tryPass(commands []*Command) bool {
	slots := appendWrittenSlots(make([]object.Slot, 0, usualWrites), commands)
	if len(slots) > 0 {
		if entered := c.gate.TryEnter(Leaderless, slots); !entered {
			return false
		}
	}
	if planned := c.tryPlan(commands); planned {
		return true
	}
	c.gate.Leave(Leaderless, slots)
	return false
}

// leaveGate undoes passGate for a batch that has finished.
func (b *batch) leaveGate() {
	slots := make([]object.Slot, 0, usualWrites)
	for i := range b.ops {
		if o := &b.ops[i]; o.command.Mode&Write != 0 {
			slots = append(slots, o.Slot)
		}
	}
	b.c.gate.Leave(Leaderless, slots)
}

// lockInTurn waits at the gate without overtaking, and only then requests a transaction's key locks, as commands do. So
// it holds nothing in this replica group for which the gate's holders could be waiting.
func (c *Coordinator) lockInTurn(
	id LockID, keys []object.Key, slots []object.Slot, locked func(), answer func(LockOutcome),
) {
	c.locks.Acquire(id, nil, true, func() {}) // so that it can be released while it waits
	c.gate.Enter(Leaderless, slots, false, c.Settings().Timeout/2, func(inTime bool) {
		c.locks.OnRelease(id, func() { c.gate.Leave(Leaderless, slots) })
		if !inTime {
			answer(LockInOrder)
		} else if queued := c.locks.AddKeys(id, keys, locked); !queued {
			answer(LockRetry)
		}
	})
}

// passGateLocked enters the slots of a transaction that holds its key locks, until they are released. An ordered
// transaction that is in the way may be waiting for it elsewhere, unless both take the replica groups in order. It
// overtakes, because the gate's waiters may be waiting for a command that waits for its key locks.
func (c *Coordinator) passGateLocked(id LockID, slots []object.Slot, answer func(LockOutcome)) {
	patience := c.Settings().HedgeDelay / 4
	if id.InOrder {
		patience = c.Settings().Timeout / 2
	}
	c.gate.Enter(Leaderless, slots, true, patience, func(inTime bool) {
		c.locks.OnRelease(id, func() {
			for _, slot := range slots {
				c.replica.unlocks[slot].Add(1)
			}
			c.gate.Leave(Leaderless, slots)
		})
		if inTime {
			c.drains.await(slots, func() { answer(LockGranted) })
		} else {
			answer(LockInOrder)
		}
	})
}

func slotsOf(keys []object.Key) []object.Slot {
	slots := make([]object.Slot, len(keys))
	for i, key := range keys {
		slots[i] = key.Slot()
	}
	return slots
}
