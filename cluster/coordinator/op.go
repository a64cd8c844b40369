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

// op is one command of a batch, on its way through the batch's phases: plan, ask, run, replicate, finish.
//
//	planned ──Run──▶ ran ──replicate──▶ replicating ──W stores confirm──▶ done
//	 │  │             │ └───────────────────┼──nothing to replicate────────▲
//	 │  └───Run──▶ late                     │
//	 │              │ │                     │
//	 ▼              ▼ ▼                     ▼
//	 └──────────────┴─┴──▶ failed ◀─────────┘
//
// Invariants:
//   - done and failed are final, and every op is in one of them when the batch finishes. Replies of replicas that
//     arrive later change only once.held and once.void, which decide about a rollback.
//   - The store may stop a run and repeat it, so Run is also called in the states ran and late. It undoes the earlier
//     run first.
//   - The parts of a transaction do not run one by one: they leave planned when the transaction's body has run.
//   - A failed op has command.Err set and has added nothing to command.Reply.
//   - batch.open counts the ops that the current phase waits for: planned ones with an open tally while the batch
//     asks, and replicating ones afterwards.
//   - While requests to replicas are outstanding, batch.mu guards the op. During the run phase the store owns it.
type op struct {
	engine.Task
	b       *batch
	command *Command   // valid until the batch finishes: the submitter may reuse it then
	mark    dedup.Mark // the command's request id, which is needed for longer
	state   opState
	writes  bool // the op is counted in Coordinator.writing
	replied int  // the length of command.Reply before the run
	placement
	tally  quorum.Tally // among primaries: of the read while planned, of the write while replicating
	coming quorum.Tally // of the write, among future
	read   readProgress
	hints  hintProgress
	once   onceProgress
	noted  *events.Entry // the command's keyspace events; nil for none
}

// opState is where an op is in its life cycle.
type opState uint8

const (
	opPlanned     opState = iota // has its replicas, and may be reading from them
	opRan                        // has run on the local store
	opLate                       // was not run, because another coordinator may have been asked meanwhile
	opReplicating                // waits for replicas to confirm its changes
	opDone                       // has its reply and its quorum
	opFailed                     // has an error
)

// placement is the nodes that take part in a command, and how many of them it needs.
type placement struct {
	// table is the ring that the command is planned by.
	table  *ring.Table
	choice quorum.Choice
	// primaries are the replicas of the slot, most often this node among them.
	primaries []ring.NodeID
	// future are the primaries after a ring change; nil when they are the same. A write needs W of them too, so that
	// the change does not lose it.
	future []ring.NodeID
	// fallbacks may replace primaries, in order; nil when there are none, or the command is strict.
	fallbacks []ring.NodeID
	// guest is set when a transaction runs on a non-primary although all primaries answer. The local store does not
	// count then: a quorum that includes it need not overlap the next.
	guest bool
}

// readProgress is the state of the read from R replicas that precedes the run.
type readProgress struct {
	rule     readRule
	consults bool     // other replicas are asked; a ring change does not alter this
	lacking  bool     // fewer than R primaries are reachable, so hints must make up for them
	answered bool     // the coordinator of a follower read has answered, or was given up on
	next     int      // the first candidate that has not been asked
	asked    int      // how many fallbacks have been asked
	looked   int      // the index of the command's first key in the batch's view
	overlay  []*merge // what replicas answered to a fallback, which stores it only with its own write
}

// hintProgress is the state of a write's sloppy quorum.
type hintProgress struct {
	away     bool // some primary is unreachable
	spare    int  // the first of fallbacks that has not been sent the changes
	spent    int  // how many fallbacks have been sent them
	rehinted int  // how often a fallback has been sent them again
}

// onceProgress decides whether the changes of a command with a request id may have to be rolled back.
type onceProgress struct {
	void     bool          // a replica has promised the command to another attempt
	held     bool          // another store holds the changes
	lone     bool          // the local store alone may acknowledge them (W=1)
	unshared []object.Key  // keys whose changes are recorded as held by the local store alone
	oneKey   [1]object.Key // backs unshared for a single key
}

// finished reports whether the op is in a final state.
func (o *op) finished() bool { return o.state >= opDone }

// failed reports whether the op has ended with an error.
func (o *op) failed() bool { return o.state == opFailed }

// hasRun reports whether command.Reply may hold the output of a run.
func (o *op) hasRun() bool { return o.state != opPlanned && o.state != opFailed && o.b.step == nil }

// dropReply removes the output of a run, if there was one.
func (o *op) dropReply() {
	if o.hasRun() {
		o.command.Reply = o.command.Reply[:o.replied]
		o.command.Drop()
	}
}

// Run runs the command in the applier, or in a view when the whole batch only reads.
//
// It may be run again after it was stopped, and then replies anew.
func (o *op) Run(access *engine.Access) {
	if o.state != opPlanned {
		o.command.Reply = o.command.Reply[:o.replied]
		o.unrun()
	}
	o.state, o.replied = opRan, len(o.command.Reply)
	if !o.mayBegin() || o.b.tardy.Load() && o.follows(func(before *op) bool { return before.state == opLate }) {
		o.state = opLate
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
	for _, m := range o.read.overlay {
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
	o.writes = command.Mode&Write != 0
	if o.writes {
		b.c.writing[o.Slot].Add(1)
		if n := len(command.Known); n > 1 {
			o.Room = b.changes.Take(n)
		}
	}
	o.place(table)
	o.read.rule = ruleFor(command.Mode, o.choice, len(o.fallbacks), o.writes && o.mayBeStale())
	o.read.consults = o.choice.R > 1 && o.read.rule != readSkipped
	if !slices.Contains(o.primaries, b.c.Self) {
		o.standIn()
		o.guest = b.step != nil && !b.troubled(o.primaries)
		// The body of a step sees what primaries have, whatever R is.
		o.read.consults = o.read.consults || b.step != nil && command.Mode&Read != 0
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
	case o.writes && o.future != nil && !o.canCome():
		o.refuse()
	case need > 1:
		up := b.reachable(o.primaries)
		o.read.lacking = up < int(o.choice.R)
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
func (o *op) asks() bool { return !o.finished() && o.read.consults }

// fail ends a command with an error. What it has replied is taken back: another node may run it, and reply.
func (o *op) fail(err error) {
	o.dropReply()
	o.command.Err, o.state = err, opFailed
}

// lacked ends a command that too few replicas could be asked for, before it ran, unless its read is optional.
func (o *op) lacked() {
	if o.read.rule != readRequired {
		return
	}
	if !o.read.lacking {
		o.missed()
		return
	}
	o.refuse()
}

// missed ends a command that too few replicas confirmed.
func (o *op) missed() {
	if o.once.void {
		o.fail(ErrLate)
		return
	}
	o.b.c.Stats.NoQuorum.Add(1)
	o.fail(ErrNoQuorum)
}
