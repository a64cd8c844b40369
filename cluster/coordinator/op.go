package coordinator

import (
	"errors"
	"slices"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// op is one command of a batch.
type op struct {
	engine.Task
	b       *batch
	command *Command // until finish: its submitter may use it for another then
	choice  quorum.Choice
	// table is the ring that the command is planned by, and where the four below are from.
	table *ring.Table
	// primaries are the replicas of the slot, most often this node among them.
	primaries []ring.NodeID
	// future are the primaries that the slot will have; nil when they are the same. A write is acknowledged when W of
	// them have it too, so that it is not lost with the change.
	future []ring.NodeID
	// fallbacks may stand in for primaries, in order; nil when there are none, or the command is strict.
	fallbacks []ring.NodeID
	tally     quorum.Tally
	// coming is the tally among future.
	coming   quorum.Tally
	next     int  // the first candidate that has not been asked
	asked    int  // how many fallbacks have been
	away     bool // some primary cannot be reached
	spare    int  // the first of fallbacks that has got no change
	spent    int  // how many have
	read     readRule
	consults bool     // other replicas are asked before it runs; a change of the ring leaves that as it is
	guest    bool     // a step runs here though all primaries answer: a quorum with this store need not meet the next
	lacking  bool     // too few primaries for R can be reached: only hints can make up for them
	overlay  []*merge // what a stand-in has been answered, and keeps only with what it writes
	looked   int      // where the batch's view has the command's first key
	answered bool     // the coordinator of a near read has answered, or is not waited for any more
	finished bool
	failed   bool // the command has got an error
	writes   bool // it is counted among the writes of its slot
	began    bool // it has run once, with so much in its reply before
	replied  int
	mark     dedup.Mark
	late     bool          // it did not run, for another node may have been asked meanwhile
	void     bool          // a replica has another attempt at the command take effect
	held     bool          // another replica holds the changes
	unshared []object.Key  // keys whose changes are noted as held by this store alone
	oneKey   [1]object.Key // room for these
	rehinted int           // how often a fallback has got them once more
	lone     bool          // this store alone may acknowledge them
	noted    *events.Entry // what the command did to keys; nil for nothing
}

// Run runs the command in the applier, or in a view when the whole batch only reads.
//
// It may be run again after it was stopped, and then replies anew.
func (o *op) Run(access *engine.Access) {
	if o.began {
		o.command.Reply = o.command.Reply[:o.replied]
		o.unrun()
	}
	o.began, o.replied = true, len(o.command.Reply)
	if o.late = !o.mayBegin() || o.b.tardy.Load() && o.follows(func(before *op) bool { return before.late }); o.late {
		o.b.tardy.Store(true)
		return
	}
	if o.command.Near && o.endsSoon(access) {
		o.b.due.Store(true)
		return
	}
	if access.Alone() && o.command.Mode&Paged != 0 {
		o.runPaged(access)
		return
	}
	if o.b.short.Load() && o.follows(func(before *op) bool { return errors.Is(before.Task.Err, engine.ErrNoRoom) }) {
		access.Refuse(engine.ErrNoRoom)
		return
	}
	for _, m := range o.overlay {
		m.Run(access)
	}
	o.b.c.Runner.Run(access, o.command)
	o.noteEvents(access)
	if errors.Is(access.Refused(), engine.ErrNoRoom) {
		o.b.short.Store(true)
	}
	o.noteLone(access)
	o.note(access)
}

// follows reports whether a command of the same slot that came before has not run here, and goes to another node: where that goes this one goes too, or
// the two would change places. Commands of a slot run one after the other.
func (o *op) follows(left func(before *op) bool) bool {
	for i := range o.b.ops {
		before := &o.b.ops[i]
		if before == o {
			return false
		}
		if before.Slot == o.Slot && left(before) {
			return true
		}
	}
	return false
}

// Keys are the command's keys.
func (o *op) Keys(yield func(object.Key) bool) { o.command.Keys(yield) }

// Element is the member or field that the command names.
func (o *op) Element() (key object.Key, name []byte, ok bool) {
	c := o.command
	if c.Element <= c.FirstKey || c.Element >= len(c.Args) {
		return key, nil, false
	}
	return c.Key(c.FirstKey), c.Args[c.Element], true
}

// plan finds the nodes that take part in a command, and refuses it when too few of them can be reached.
func (o *op) plan(b *batch, command *Command, table *ring.Table) {
	o.b, o.command, o.mark = b, command, command.Mark
	o.Slot, o.Body, o.Large, o.By = command.Slot, o, command.large(), command.By
	if o.writes = command.Mode&Write != 0; o.writes {
		b.c.writing[o.Slot].Add(1)
		if n := len(command.Known); n > 1 {
			o.Room = b.changes.Take(n)
		}
	}
	o.place(table)
	o.read = ruleFor(command.Mode, o.choice, len(o.fallbacks), o.writes && o.mayBeStale())
	o.consults = o.choice.R > 1 && o.read != readSkipped
	if !slices.Contains(o.primaries, b.c.Self) {
		o.standIn()
		o.guest = b.step != nil && !b.troubled(o.primaries)
		// The body of a step sees what primaries have, whatever R is.
		o.consults = o.consults || b.step != nil && command.Mode&Read != 0
	}
	need := 1
	if command.Mode&Write != 0 {
		need = int(o.choice.W)
	}
	if command.Mode&Read != 0 {
		need = max(need, int(o.choice.R))
	}
	switch {
	case o.finished:
	case o.writes && o.future != nil && !o.canCome():
		o.refuse()
	case need > 1:
		up := b.reachable(o.primaries)
		o.lacking = up < int(o.choice.R)
		if up < need && up+b.reachable(o.fallbacks) < need {
			o.refuse()
		}
	}
}

// refuse ends a command before anything was done, so that another node may be asked.
func (o *op) refuse() {
	o.b.c.Stats.ClusterDown.Add(1)
	o.fail(ErrClusterDown)
}

// canCome reports whether a write can reach as many nodes as it needs: those that will hold the slot, and those that may keep a hint for them.
// A node that has just started knows of the change of the ring before it has found all the others.
func (o *op) canCome() bool {
	up := o.b.reachable(o.future)
	for _, id := range o.fallbacks {
		if !slices.Contains(o.future, id) && o.b.isUp(id) {
			up++
		}
	}
	return up >= o.writesToCome()
}

// place plans a command by a ring.
func (o *op) place(table *ring.Table) {
	o.table, o.primaries, o.future, o.fallbacks = table, table.Primaries(o.Slot), nil, nil
	o.command.Leads = len(o.primaries) > 0 && o.primaries[0] == o.b.c.Self
	if table.Changing() {
		o.future = table.Next(o.Slot)
	}
	o.choice = o.command.Quorum.Or(o.b.settings.Quorum).Within(len(o.primaries))
	if o.choice.Strict != quorum.Strict {
		o.fallbacks = table.Fallbacks(o.Slot)
	}
}

// counts reports whether this node's own store is one of those that a quorum among some primaries is made of. It is not when a
// newer ring gives the command's slot to other nodes.
func (o *op) counts(primaries []ring.NodeID) bool {
	self := o.b.c.Self
	return slices.Contains(primaries, self) || o.StandsFor != nil && !o.guest && slices.Contains(o.fallbacks, self)
}

// troubled reports whether some of the nodes cannot be reached, or is silent.
func (b *batch) troubled(nodes []ring.NodeID) bool {
	return slices.ContainsFunc(nodes, func(id ring.NodeID) bool {
		peer := b.peer(id)
		return id != b.c.Self && (!peer.up || peer.silent)
	})
}

// wasSole reports whether the store had no others when the command ran, whatever the ring is by now.
func (o *op) wasSole() bool {
	for i := range o.Changes {
		if o.Changes[i].Sole {
			return true
		}
	}
	return false
}

// asks reports whether other replicas must be consulted before the command runs.
func (o *op) asks() bool { return !o.finished && o.consults }

// fail ends a command with an error. What it has replied is taken back: another node may run it, and reply.
func (o *op) fail(err error) {
	if o.began {
		o.command.Reply = o.command.Reply[:o.replied]
		o.command.Drop()
	}
	o.command.Err = err
	o.finished, o.failed = true, true
}

// lacked ends a command that too few replicas could be asked for, before it ran, unless its read is optional.
func (o *op) lacked() {
	if o.read != readRequired {
		return
	}
	if !o.lacking {
		o.missed()
		return
	}
	o.refuse()
}

// missed ends a command that too few replicas confirmed.
func (o *op) missed() {
	if o.void {
		o.fail(ErrLate)
		return
	}
	o.b.c.Stats.NoQuorum.Add(1)
	o.fail(ErrNoQuorum)
}
