package coordinator

import (
	"sync"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/internal/mem"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A standalone node is the only replica of every slot, so its commit meets every quorum. Its commands need no routing,
// plan, locks or messages, and go straight to the store.
//
// Another node may join at any time, so the ring is read again after the commit:
//
//   - If it is the same, the commit precedes the ring change, and the new node gets the writes by bootstrap.
//   - Otherwise they enter the replicate phase of an ordinary batch, and are answered when they have their quorum.

// StandaloneRing returns the ring for ExecuteStandalone, or nil if this node is not standalone.
func (c *Coordinator) StandaloneRing() *ring.Table {
	if !c.Store.Standalone() || c.MayBlock() {
		return nil
	}
	table := c.Ring()
	if primaries := table.Primaries(0); len(table.Nodes()) != 1 || len(primaries) != 1 || primaries[0] != c.Self {
		return nil
	}
	return table
}

// ExecuteStandalone is Execute for the clients of a standalone node.
//
// If fn is not nil, it runs as a transaction that may use any key. There is then one command, which has no arguments,
// lists the keys that are known in advance in Known, and gets the outcome.
func (c *Coordinator) ExecuteStandalone(table *ring.Table, commands []*Command, fn engine.Func, done func()) bool {
	b, reused := standaloneBatches.Get().(*standaloneBatch)
	if !reused {
		b = &standaloneBatch{}
		b.resume = b.ranLater
	}
	b.c, b.table, b.commands, b.txn.Func, b.done = c, table, commands, fn, done
	if ran := b.run(b.makeTasks()); !ran {
		return false
	}
	return b.ran()
}

// standaloneBatch is one call of ExecuteStandalone.
type standaloneBatch struct {
	c        *Coordinator
	table    *ring.Table
	commands []*Command
	done     func()
	resume   func() // b.ranLater, bound once
	writes   bool   // the batch is counted in Coordinator.writing, and in Coordinator.InFlight under phase
	phase    uint32

	ops     []standaloneOp // one per command, and spare ones
	tasks   []*engine.Task // those of ops
	names   mem.Strings
	changes mem.Arena[engine.Change] // memory for commands on several keys
	txn     engine.Txn               // its Func is nil unless the batch is a transaction
}

var standaloneBatches sync.Pool

// standaloneSlot is the slot under which Coordinator.writing counts a whole batch. A ring change waits for all slots.
const standaloneSlot = 0

// makeTasks makes a task of each command, and returns the union of their modes.
func (b *standaloneBatch) makeTasks() (modes Mode) {
	if n := len(b.commands); n > len(b.ops) {
		b.ops, b.tasks = make([]standaloneOp, n), make([]*engine.Task, n)
	}
	for i, command := range b.commands {
		o := &b.ops[i]
		o.c, o.command, o.replied = b.c, command, len(command.Reply)
		o.Slot, o.Func, o.Large, o.Origin = command.Slot, o, command.Large(), command.By
		if n := len(command.Known); n > 1 && command.Mode&Write != 0 {
			o.ChangeBuf = b.changes.Take(n)
		}
		b.tasks[i] = &o.Task
		modes |= command.Mode
		command.AtFirstPrimary = true
		if command.Known == nil && command.FirstKey < len(command.Args) {
			command.first = b.names.Of(command.Args[command.FirstKey])
		}
	}
	return modes
}

// run submits the tasks. It returns true if they have finished; otherwise the store calls resume.
func (b *standaloneBatch) run(modes Mode) bool {
	b.writes = modes&Write != 0
	if b.writes {
		b.phase = b.c.InFlight.Begin()
		b.c.writing[standaloneSlot].Add(1)
	}
	tasks := b.tasks[:len(b.commands)]
	switch {
	case b.txn.Func != nil:
		b.txn.Tasks, b.txn.Keys = tasks, len(b.commands[0].Known)
		return b.c.Store.Transact(&b.txn, b.resume)
	case modes&(Write|Atomic) != 0:
		return b.c.Store.DoInOrder(tasks, b.resume)
	default:
		return b.c.Store.Read(tasks, b.resume)
	}
}

func (b *standaloneBatch) ranLater() {
	node, done := b.c.Store.Node(), b.done
	if finished := b.ran(); finished && done != nil {
		done()
		mutant.Reach(mutant.AfterAcknowledgement, uint64(node))
	}
}

// ran continues after the commit. It returns true if the commands are done; otherwise done is called later.
func (b *standaloneBatch) ran() bool {
	c := b.c
	switch {
	case !b.writes || (c.Ring() == b.table && !c.Journal.On()):
	case b.txn.Func == nil:
		return b.replicate()
	case len(b.ops[0].Changes) > 0:
		return b.replicateTxn()
	}
	mutant.Reach(mutant.BeforeAcknowledgement, uint64(c.Store.Node()))
	for i := range b.commands {
		b.ops[i].finish()
	}
	if b.writes {
		c.writing[standaloneSlot].Add(-1)
		c.InFlight.End(b.phase)
	}
	if len(b.ops) <= keptOps {
		b.changes.Clear()
		clear(b.ops[:len(b.commands)])
		b.c, b.table, b.commands, b.done, b.txn.Func = nil, nil, nil, nil, nil
		standaloneBatches.Put(b)
	}
	return true
}

// replicate hands the committed commands to an ordinary batch, as if that had planned them by the old ring and run
// them. Its result is that of ran. b is not reused, because its tasks hold the changes.
func (b *standaloneBatch) replicate() bool {
	next := b.c.newBatch(len(b.commands), b.done)
	next.writes, next.counted, next.phase = true, true, b.phase
	if b.txn.Func != nil {
		next.beginTxn(b.commands, b.txn.Func)
	}
	for i, command := range b.commands {
		from, o := &b.ops[i], &next.ops[i]
		o.plan(next, command, b.table)
		o.state, o.replied, o.events, o.Changes, o.Err = opRan, from.replied, from.events, from.Changes, from.Err
	}
	b.c.writing[standaloneSlot].Add(-1)
	next.ran()
	return next.detach()
}

// replicateTxn is replicate for a transaction. Each change becomes one of its parts.
func (b *standaloneBatch) replicateTxn() bool {
	whole, changes, done := b.commands[0], b.ops[0].Changes, b.done
	b.commands, b.ops = make([]*Command, len(changes)), make([]standaloneOp, len(changes))
	for i := range changes {
		key := changes[i].Key
		b.commands[i], b.ops[i].Changes = &Command{
			Args: [][]byte{[]byte(key.Name)}, Slot: key.Slot(), DB: key.DB,
			Mode: whole.Mode, Quorum: whole.Quorum, By: whole.By,
		}, changes[i:i+1:i+1]
	}
	b.done = func() {
		whole.Err = OutcomeOf(b.commands)
		done()
	}
	finished := b.replicate()
	if finished {
		whole.Err = OutcomeOf(b.commands)
	}
	return finished
}
