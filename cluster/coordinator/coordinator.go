// Package coordinator runs commands under their quorums.
//
// A batch, the commands that one read of a client brought, goes through three steps, each with at most one message to
// every replica, however many commands there are:
//
//  1. ask: for commands that depend on what their keys hold, R−1 other replicas are sent the digest of what this node
//     holds. A replica that holds something else answers with its object, which is merged here first.
//  2. run: the commands run against this node's store, in order. What differs now gets a dot.
//  3. replicate: the changes go to all other primaries at once. A command is answered when W stores have it.
//
// Unless a command is strict, the next fallbacks of the preference list stand in for primaries that are away, and for
// those that are late when they are needed (standin.go): they keep hints for them. A node that coordinates though it is
// no primary runs commands on its hints (Task.StandsFor).
//
// A batch of plain SETs skips the first step and one of GETs the last, so each takes one round trip. Since a read has
// first merged what R stores know, and a write is known to W of them, a read sees every write acknowledged before it
// when R+W > N.
//
// The package has two sides. Coordinator, batch and op run commands, with a file for each phase: plan.go, ask.go and
// answer.go, run.go, replicate.go and standin.go, finish.go. The type replica, in replica*.go, is the other end of
// their messages, and serve.go hands each request to one side. DeCandia et al., Dynamo (2007), sections 4.5 and 4.6.
package coordinator

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/events"
	"github.com/kindredkv/kindred/cluster/locks"
	"github.com/kindredkv/kindred/cluster/quorum"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Peers carries requests to other nodes.
type Peers interface {
	// Reach reports whether there is a connection to the node, and whether it is silent: for how long it had left calls
	// without an answer when it was last suspected, 0 when it has been heard since.
	Reach(id string) (up bool, silence time.Duration)
	// Suspect has the silence of the node noted if it is at least so long.
	Suspect(id string, after time.Duration)
	// CallParts sends a request that goes by the ring of a version, and calls done once, from any goroutine, with the
	// reply or why there is none. The payload comes in parts, and must not be changed before that.
	CallParts(id string, kind uint8, ring uint64, payload [][]byte, timeout time.Duration, done func(transport.Reply))
	// Hold and Release enclose calls that are to be sent together.
	Hold()
	Release()
	// Late is after how long an answer of the node is later than nearly all have been lately; 0 when nothing is known.
	Late(id string) time.Duration
	// SpeaksV20 reports whether the node is connected and speaks protocol version 20 or later: it understands request
	// ids, reservations, the batch log and string patches.
	SpeaksV20(id string) bool
	// Sending reports whether a request that is not short is on its way to the node, and flows.
	Sending(id string) bool
}

// Settings are what a node can change while it runs.
type Settings struct {
	// Quorum is R and W where neither connection nor command says otherwise.
	Quorum quorum.Choice
	// HedgeDelay is how long a replica may keep a read waiting before the next is asked too, where nothing is known of
	// how long it takes. Patience tells the rest.
	HedgeDelay time.Duration
	// Timeout is how long a command may take. Messages that were under way for longer are refused.
	Timeout time.Duration
}

// Options are the parts a coordinator works with.
type Options struct {
	Self     ring.NodeID
	Store    *engine.Store
	Peers    Peers
	Ring     func() *ring.Table
	Runner   Runner
	Settings func() Settings
	// Missed, when set, is told of slots with changes that a replica has not confirmed. It must not block.
	Missed func(peer ring.NodeID, slots *engine.SlotSet)
	// Lacks, when set, reports whether this node's store lacks data that it should hold: it then answers no digests and
	// coordinates nothing.
	Lacks func() bool
	// Leads, when set, reports whether this node coordinates a slot, as far as it knows.
	Leads func(object.Slot) bool
	// Agree, when set, has this node and another tell each other what they know of the ring. It must not block; done is
	// called once, from any goroutine, with whether both have the same ring now.
	Agree func(peer ring.NodeID, done func(same bool))
	// CopyFrom has this store cover what another holds of a key that is too large for a message, CopyTo the other way
	// round. They must not block; done is called once, from any goroutine.
	CopyFrom, CopyTo func(peer ring.NodeID, key object.Key, done func(error))
	// Events, when set, tells what commands did to keys.
	Events *events.Order
	Logger *slog.Logger
}

// Coordinator runs the commands of the slots this node coordinates, and serves other coordinators as a replica.
type Coordinator struct {
	Options
	Stats Stats
	// Underway are the writes that this node runs, and those of its clients that others run.
	Underway Underway

	replica  replica // the local store as other coordinators see it
	outbox   outbox
	hedger   hedger
	lost     sync.Map // when peers were last lost, by id: times, the zero one for a peer that was found since
	kept     kept
	gaps     gaps
	turns    locks.Table
	drains   drains
	takeover takeover
	running  background
	batches  sync.Pool
	// lastBundle is the id of this node's latest entry in another node's batch log.
	lastBundle atomic.Uint64
	// behind is until when this node may lack acknowledged writes, because it was paused or cut off. It is in
	// microseconds, on the clock of unsure.
	behind atomic.Int64
	// writing counts, for each slot, the writes of this coordinator that have not been answered by all, or given up.
	writing [object.Slots]atomic.Int32
}

// Stats counts what the quorum paths met since the node started.
type Stats struct {
	ReadRepairs, Hedges, NoQuorum, ClusterDown atomic.Uint64
	// DeltaGaps counts deltas that a replica could not apply; CaughtUp those that replicas were sent later, and Refills
	// the large objects that they were sent instead.
	DeltaGaps, CaughtUp, Refills atomic.Uint64
	// HintsDropped counts changes that this node was to keep for primaries and had no room for.
	HintsDropped atomic.Uint64
	// Claims counts commands that another coordinator was asked to run before, Adopted those whose effect was found,
	// and TakenBack the keys whose change was taken back, since another attempt at its command took effect.
	Claims, Adopted, TakenBack atomic.Uint64
	// OtherRing counts requests of coordinators that had another ring than this node.
	OtherRing atomic.Uint64
}

// New returns a coordinator of its parts.
func New(o Options) *Coordinator {
	c := &Coordinator{Options: o}
	c.replica.init(&c.Options, &c.Stats, &c.running, c.Holds)
	if c.Lacks == nil {
		c.Lacks = func() bool { return false }
	}
	if c.Leads == nil {
		c.Leads = func(object.Slot) bool { return true }
	}
	if c.Agree == nil {
		c.Agree = func(_ ring.NodeID, done func(bool)) { done(false) }
	}
	if c.CopyFrom == nil || c.CopyTo == nil {
		c.CopyFrom = func(_ ring.NodeID, _ object.Key, done func(error)) { done(engine.ErrTooLarge) }
		c.CopyTo = c.CopyFrom
	}
	c.outbox.c = c
	c.gaps.at = map[place]*gap{}
	c.batches.New = func() any {
		b := &batch{c: c}
		b.resume = b.ran
		return b
	}
	return c
}

// Hold keeps what is executed from now on from running and from being sent, until Release: a caller that is about to
// execute many batches has them share commits and messages. The time between must be short.
func (c *Coordinator) Hold() {
	c.Peers.Hold()
	c.outbox.hold()
	c.Store.Hold()
}

// Release ends a Hold: what waits runs on this goroutine, and then all that is to be sent is.
func (c *Coordinator) Release() {
	c.Store.Release()
	c.outbox.release()
	c.Peers.Release()
}

// Holds reports whether commands may have to wait here before they run. The ring may be another by then, and this node
// no replica of their slots.
func (c *Coordinator) Holds() bool {
	return c.takeover.under.Load() > 0 || c.turns.Busy() || c.replica.unsure.overdue()
}

// Execute runs commands whose slots this node replicates, or for whose replicas it stands in. It returns true when all
// are done; otherwise done is called once, later, from another goroutine.
func (c *Coordinator) Execute(commands []*Command, done func()) bool {
	if c.replica.unsure.overdue() {
		longest := c.Settings().Timeout / 2
		waits := c.replica.unsure.wait(commands, longest, func(over bool) { c.goOn(commands, done, over) })
		if waits {
			return false
		}
	}
	return c.start(commands, done)
}

// start is Execute, whatever is known of the keys.
func (c *Coordinator) start(commands []*Command, done func()) bool {
	if slices.ContainsFunc(commands, (*Command).again) {
		c.claim(commands, done)
		return false
	}
	return c.execute(commands, done)
}

// execute runs commands that no other node is known to have been asked to run.
func (c *Coordinator) execute(commands []*Command, done func()) bool {
	if len(c.Ring().Nodes()) <= 1 {
		return c.begin(commands, nil, false, done)
	}
	if waits := c.waitTakeover(commands, done); waits {
		return false
	}
	if waits := c.waitTurn(commands, done); waits {
		return false
	}
	return c.begin(commands, nil, true, done)
}

// callIfFinished completes a call that either finishes at once and returns true, or calls done later. done may be nil.
func callIfFinished(finished bool, done func()) {
	if finished && done != nil {
		done()
	}
}

// begin runs commands whose turn it is, or a step that they are the parts of. planned says that their writes are noted:
// see drains.
func (c *Coordinator) begin(commands []*Command, step engine.Body, planned bool, done func()) bool {
	b := c.newBatch(len(commands), done)
	b.planned = planned
	if step != nil {
		b.beginStep(commands, step)
	}
	b.behind = c.isBehind()
	table := c.Ring()
	reads := false
	for i, command := range commands {
		o := &b.ops[i]
		o.plan(b, command, table)
		reads = reads || o.asks()
		b.writes = b.writes || command.Mode&Write != 0 || o.StandsFor != nil
		b.atOnce = b.atOnce || command.Mode&AtOnce != 0
	}
	if b.writes {
		b.counted, b.phase = true, c.Underway.Begin()
	}
	if reads && !(step != nil && mutant.StepsAskNobody) {
		b.ask()
	} else {
		b.run()
	}
	if b.state.CompareAndSwap(batchExecuting, batchWaiting) {
		return false // from here on the batch is not ours
	}
	b.unref()
	return true
}

// Patience is how long to wait for an answer before another node is asked too: until it is later than nearly all have
// been, within a tenth of the hedge delay and ten times that. While all nodes are slow for having too much to do,
// asking more of them would only make them slower; and a node that was away has a bad average when it comes back. 0:
// there is no hedging.
func (s *Settings) Patience(late time.Duration) time.Duration {
	if late <= 0 {
		return s.HedgeDelay
	}
	return min(max(late, s.HedgeDelay/10), s.longestPatience())
}

// longestPatience is the longest that Patience can be, and the longest that the hedger is asked to wait: a command that
// waits in it for longer holds up those behind.
func (s *Settings) longestPatience() time.Duration { return 10 * s.HedgeDelay }

// goOn executes commands whose keys were in doubt. Where that lasts they run on what there is: a node that is cut off
// must go on.
func (c *Coordinator) goOn(commands []*Command, done func(), over bool) {
	c.running.goOn(commands, done, func() {
		run := c.start
		if over {
			run = c.Execute
		}
		callIfFinished(run(commands, done), done)
	})
}

// noteBehind notes that this node may lack for a while what others have acknowledged.
func (c *Coordinator) noteBehind(d time.Duration) {
	if until := c.replica.unsure.now() + d.Microseconds(); until > c.behind.Load() {
		c.behind.Store(until)
	}
}

const (
	// behindFor is how many hedge delays it takes until all is read that has waited for this node while it stood still.
	behindFor = 5
	// behindAfterCut is how long it takes until hints and repair have brought what was written while nodes could not
	// reach each other.
	behindAfterCut = 10 * time.Second
)

// PeersChanged notes that a peer has come or gone.
func (c *Coordinator) PeersChanged() { c.noteBehind(behindAfterCut) }

func (c *Coordinator) isBehind() bool {
	until := c.behind.Load()
	if until == 0 {
		return false
	}
	if c.replica.unsure.now() < until {
		return true
	}
	c.behind.CompareAndSwap(until, 0)
	return false
}

// Written takes those slots out of a set of which this coordinator has no write under way: all replicas have answered
// each, or are given up.
func (c *Coordinator) Written(slots *engine.SlotSet) {
	for slot := range slots.All() {
		if c.writing[slot].Load() == 0 {
			slots[slot/64] &^= 1 << (slot % 64)
		}
	}
}

// Quiet reports that this node coordinates no write that replicas have yet to answer, and no step on several keys.
func (c *Coordinator) Quiet() bool {
	if c.turns.Busy() {
		return false
	}
	for slot := range c.writing {
		if c.writing[slot].Load() != 0 {
			return false
		}
	}
	return true
}
