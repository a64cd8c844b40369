// Package coordinator runs commands under their quorums.
//
// A batch, the commands from one read of a client connection, goes through three phases. Each phase sends at most one
// message to each replica, however many commands there are:
//
//  1. read: for commands that depend on their keys' values, R−1 other replicas are sent the digest of the local copy.
//     A replica that differs responds with its object, which is merged into the local store.
//  2. run: the commands run against the local store, in order. Each change gets a dot.
//  3. replicate: the changes go to all other primaries at once. A command is answered when W stores have them.
//
// A batch of plain SETs skips the first phase and a batch of GETs the last, so each takes one round trip. A read first
// merges what R stores have, and a write reaches W stores, so with R+W > N a read sees every write acknowledged before
// it.
//
// Under a sloppy quorum, the next fallbacks of the preference list keep hints for primaries that are down, and for slow
// ones that the quorum needs (fallback.go). A coordinator that is not a primary runs commands on its hints.
//
// Start reading at Coordinator.Execute. Coordinator, batch and op are the coordinating side, with files by phase:
// plan.go, read.go and read_response.go, run.go, replicate.go and fallback.go, finish.go. A retry goes through
// prepare.go first. A transaction takes its locks in locks.go and enters the same phases through txn.go. The type
// replica, in replica*.go, is the other end of these messages, and serve.go passes each request to one of the two
// sides.
//
// See DESIGN.md, and DeCandia et al., Dynamo (2007), sections 4.5 and 4.6.
package coordinator

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
	"github.com/kindredkv/kindred/internal/throttle"
)

// Peers carries requests to other nodes.
type Peers interface {
	// Reach reports whether the node is connected, and how long it had been unresponsive when it was last suspected.
	// silence is 0 if the node has been heard from since.
	Reach(id string) (up bool, silence time.Duration)
	// Reconnecting reports whether missing connections may be about to return, and JustLost whether the node's may.
	Reconnecting() bool
	JustLost(id string) bool
	// Resuming reports whether this process was just paused, so that connections may have ended unnoticed.
	Resuming() bool
	// MissedSwap reports whether a command that began at a time may name its database by an outdated mapping.
	MissedSwap(began time.Time) bool
	// Process identifies the node's process at its latest connection.
	Process(id string) uint64
	// Suspect marks the node as unresponsive if it has left calls unanswered for at least the given time.
	Suspect(id string, after time.Duration)
	// CheckRoute has a peer reconnected if the link to it has failed.
	CheckRoute(id string)
	// CallParts sends a request planned with the given ring version, and calls done once, from any goroutine, with the
	// reply or an error. The parts of the payload must not change until then.
	CallParts(id string, kind uint8, ring uint64, payload [][]byte, timeout time.Duration, done func(transport.Reply))
	// Hold and Release enclose calls that are to be sent together.
	Hold()
	Release()
	// Late returns the latency that nearly all recent responses of the node stayed below, or 0 if it is unknown.
	Late(id string) time.Duration
	// SpeaksV20 reports whether the node is connected and speaks protocol version 20 or later: it understands request
	// ids, reservations, the batch log and string patches.
	SpeaksV20(id string) bool
	// Speaks is the same for any version.
	Speaks(id string, version uint8) bool
	// SpeaksOnlyBelow reports whether the node is connected with an earlier version.
	SpeaksOnlyBelow(id string, version uint8) bool
	// Sending reports whether a long request to the node is being sent and is making progress.
	Sending(id string) bool
}

// Settings are the options that can change at run time.
type Settings struct {
	// Quorum is the default R and W.
	Quorum ring.Quorum
	// HedgeDelay is how long a read waits for a replica of unknown latency before it also asks the next. See
	// HedgeAfter.
	HedgeDelay time.Duration
	// SlowThreshold is the latency up to which no node is bypassed as slow; 0 means never.
	SlowThreshold time.Duration
	// Timeout is how long a command may take. Messages that were in flight for longer are refused.
	Timeout time.Duration
	// Unordered turns ordered writes off, so that this package runs all commands on ordinary keys.
	Unordered bool
}

// Options are the dependencies of a Coordinator.
type Options struct {
	Self     ring.NodeID
	Store    *engine.Store
	Peers    Peers
	Ring     func() *ring.Table
	Runner   Runner
	Settings func() Settings
	// Missed is called with the slots of changes that a replica has not acknowledged. It must not block.
	Missed func(peer ring.NodeID, slots *engine.SlotSet)
	// Incomplete reports whether the local store has yet to bootstrap. The node then serves no digests and
	// coordinates nothing.
	Incomplete func() bool
	// Coordinates reports whether this node coordinates a slot, as far as it knows.
	Coordinates func(object.Slot) bool
	// Slow reports whether a node, possibly this one, is bypassed as slow.
	Slow func(ring.NodeID) bool
	// Unrepaired reports whether anti-entropy has yet to bring what this node missed during an outage.
	Unrepaired func() bool
	// BeganLagging is called when Lagging becomes true. It must neither block nor call that.
	BeganLagging func()
	// Agree exchanges member records with a peer. It must not block; done is called once, from any goroutine,
	// with whether both now have the same ring.
	Agree func(peer ring.NodeID, done func(same bool))
	// CopyFrom fetches an object that is too large for one message from a peer, and CopyTo sends one. They must not
	// block; done is called once, from any goroutine.
	CopyFrom, CopyTo func(peer ring.NodeID, key object.Key, done func(error))
	// Journal, if set, receives the writes that this node coordinates, and ReplicaJournal those of others.
	Journal, ReplicaJournal *journal.Journal
	// Events, if set, publishes keyspace events in order.
	Events *pubsub.EventOrder
	// Votes and Orderer may be set after New, before the first command or request.
	Votes   Votes
	Orderer Orderer
	Logger  *slog.Logger
}

// Coordinator runs the commands of the slots this node coordinates, and serves other coordinators as a replica.
type Coordinator struct {
	Options
	Stats Stats
	// InFlight counts the writes that this node runs, and the commands that it routes.
	InFlight InFlight

	simple      SimpleRunner // Runner, or nil if it is none
	replica     replica      // the local store as other coordinators see it
	outbox      outbox
	hedger      hedger
	lost        sync.Map                  // peer id → when it was last lost; the zero time if it has reconnected
	latestLoss  atomic.Pointer[time.Time] // the latest of those times
	remainders  remainders
	gaps        gaps
	lag         lag
	hintBudget  throttle.RateLimiter // see hintOf
	replyBudget throttle.RateLimiter // see mayPassOn
	locks       LockTable
	drains      drains
	gate        Gate
	blocks      atomic.Uint64 // calls of Block
	takeover    takeover
	contacts    firstContacts
	running     background
	runs        sync.Pool // of *servedRun
	batches     sync.Pool
	// lastBatchLogID is the id of this node's latest entry in another node's batch log.
	lastBatchLogID atomic.Uint64
	// staleUntil is the time until which this node may miss acknowledged writes, because it was paused or partitioned.
	// It is in microseconds, on the clock of inDoubtSet.
	staleUntil atomic.Int64
	// writing counts, per slot, this coordinator's writes that still await a response from some replica.
	writing [object.Slots]atomic.Int32

	origin uint64        // identifies this process in request ids
	lastID atomic.Uint64 // the latest request number
}

// Stats holds replication counters since the node started.
type Stats struct {
	ReadRepairs, Hedges, NoQuorum, ClusterDown atomic.Uint64
	// DeltaGaps counts deltas that a replica could not apply, CaughtUp the missed deltas sent later, and Refills the
	// large objects sent whole instead.
	DeltaGaps, CaughtUp, Refills atomic.Uint64
	// HintsDropped counts hints that this node had no space for.
	HintsDropped atomic.Uint64
	// RolledBack counts the keys whose change was rolled back because another attempt won.
	RolledBack atomic.Uint64
	// OtherRing counts requests from coordinators with a different ring.
	OtherRing atomic.Uint64
}

// New returns a Coordinator.
func New(o Options) *Coordinator {
	c := &Coordinator{Options: o}
	c.simple, _ = o.Runner.(SimpleRunner)
	c.replica.init(&c.Options, &c.Stats, &c.running, c.isSettled)
	c.replica.copyFrom = c.copyFrom
	if c.Votes == nil {
		c.Votes = noVotes{}
	}
	c.outbox.c, c.origin = c, rand.Uint64()|1
	c.hintBudget.Rate = func() int64 { return hintedPerSecond }
	c.replyBudget.Rate = func() int64 { return passedOnPerSecond }
	c.contacts.pending = map[ring.NodeID]chan struct{}{}
	c.gaps.at = map[peerKey]*gap{}
	c.lag.keys, c.lag.copies = map[object.Key]int{}, map[object.Key]chan struct{}{}
	c.batches.New = func() any {
		b := &batch{c: c}
		b.resume, b.lookedUp = b.ran, b.lookedUpLater
		return b
	}
	return c
}

// NewRequestID returns the id of a command's first attempt.
func (c *Coordinator) NewRequestID() dedup.RequestID {
	return dedup.RequestID{Origin: c.origin, Number: c.lastID.Add(1)}
}

// Hold queues subsequent commands and messages until Release, so that many batches share commits and messages. Release
// must follow promptly.
func (c *Coordinator) Hold() {
	c.Peers.Hold()
	c.outbox.hold()
	c.Store.Hold()
}

// Release ends a Hold. It runs the queued work on this goroutine, and then sends the queued messages.
func (c *Coordinator) Release() {
	c.outbox.runDeferred()
	c.Store.Release()
	c.outbox.release()
	c.Peers.Release()
}

// AtRelease calls f in the next Release, or at once without a Hold. What it queues is still part of that Hold.
func (c *Coordinator) AtRelease(f func()) { c.outbox.atRelease(f) }

// MayBlock reports whether commands may have to wait here before they run. The ring may change during that wait, so
// that this node is no longer a replica of their slots.
func (c *Coordinator) MayBlock() bool {
	return c.takeover.active.Load() > 0 || c.locks.Busy() || c.replica.inDoubt.overdue()
}

// Execute runs commands for whose slots this node is a primary or a fallback. It returns true when all are done;
// otherwise done is called once, later, from another goroutine.
func (c *Coordinator) Execute(commands []*Command, done func()) bool {
	if c.replica.inDoubt.overdue() {
		longest := c.Settings().Timeout / 2
		waits := c.replica.inDoubt.wait(commands, longest, func(over bool) { c.resumeAfterDoubt(commands, done, over) })
		if waits {
			return false
		}
	}
	return c.start(commands, done)
}

// start is Execute without the wait for keys that are in doubt.
func (c *Coordinator) start(commands []*Command, done func()) bool {
	if slices.ContainsFunc(commands, (*Command).isRetry) {
		c.prepare(commands, done)
		return false
	}
	return c.execute(commands, done)
}

// execute runs commands that need no prepare, or have passed it, once no takeover or lock blocks them.
func (c *Coordinator) execute(commands []*Command, done func()) bool {
	if len(c.Ring().Nodes()) <= 1 {
		return c.begin(commands, nil, false, done)
	}
	if waits := c.waitTakeover(commands, done); waits {
		return false
	}
	return c.passGate(commands, done)
}

// passLocks is Execute for commands whose writes have entered the gate.
func (c *Coordinator) passLocks(commands []*Command, done func()) bool {
	if waits := c.waitForLocks(commands, done); waits {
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

// begin plans a batch and starts its first phase. If txn is not nil, the commands are its parts. planned means that
// their writes are counted in drains, and have entered the gate.
func (c *Coordinator) begin(commands []*Command, txn engine.Func, planned bool, done func()) bool {
	table := c.Ring()
	for i := 0; table.Changing() && i < len(commands); i++ {
		resume := func() { callIfFinished(c.begin(commands, txn, planned, done), done) }
		if waits := c.waitForJoiner(table, commands[i], resume); waits {
			return false
		}
	}
	b := c.newBatch(len(commands), done)
	b.planned, b.gated = planned, planned
	if txn != nil {
		b.beginTxn(commands, txn)
	}
	b.maybeStale = c.Slow(c.Self) || c.mayBeStale() || c.Peers.Resuming()
	reads := false
	for i, command := range commands {
		o := &b.ops[i]
		command.shareName(&b.names)
		o.plan(b, command, table)
		reads = reads || o.needsRead()
		b.writes = b.writes || command.Mode&Write != 0 || o.FallbackFor != nil
		b.atomic = b.atomic || command.Mode&Atomic != 0
	}
	if b.writes {
		b.counted, b.phase = true, c.InFlight.Begin()
	}
	if reads && !(txn != nil && mutant.TxnsSkipQuorumRead) {
		b.readReplicas()
	} else {
		b.run()
	}
	return b.detach()
}

// HedgeAfter returns how long to wait for a node before also asking another. That is late, the latency of nearly all
// its responses, clamped to between a tenth of HedgeDelay and ten times HedgeDelay. The delay adapts because hedging in
// an overloaded cluster only adds load, and is capped because a node that was down returns with a bad average. 0 means
// no hedging.
func (s *Settings) HedgeAfter(late time.Duration) time.Duration {
	if late <= 0 {
		return s.HedgeDelay
	}
	return min(max(late, s.HedgeDelay/10), s.maxHedgeDelay())
}

// maxHedgeDelay bounds HedgeAfter and every wait in the hedger, where a longer wait would delay the entries after it.
func (s *Settings) maxHedgeDelay() time.Duration { return 10 * s.HedgeDelay }

// resumeAfterDoubt executes commands that waited for keys in doubt. If the doubt is not over, they run on the current
// values: a partitioned node must stay available.
func (c *Coordinator) resumeAfterDoubt(commands []*Command, done func(), over bool) {
	c.running.resume(commands, done, func() {
		run := c.start
		if over {
			run = c.Execute
		}
		callIfFinished(run(commands, done), done)
	})
}

// markStale records that for the next d this node may miss writes that others have acknowledged.
func (c *Coordinator) markStale(d time.Duration) {
	if until := c.replica.inDoubt.now() + d.Microseconds(); until > c.staleUntil.Load() {
		c.staleUntil.Store(until)
	}
}

const (
	// staleAfterPause is how many hedge delays it takes to read the messages that queued up while this node was paused.
	staleAfterPause = 5
	// staleAfterPartition is how long hints take to deliver the writes made during a short partition. After that,
	// Options.Unrepaired is asked at each staleRecheck.
	staleAfterPartition, staleRecheck = 10 * time.Second, time.Second
)

// PeersChanged is called when a peer connects or is lost, and before a node starts or stops being slow.
func (c *Coordinator) PeersChanged() { c.markStale(staleAfterPartition) }

func (c *Coordinator) mayBeStale() bool {
	until := c.staleUntil.Load()
	if until == 0 {
		return false
	}
	if c.replica.inDoubt.now() < until {
		return true
	}
	if c.Unrepaired() {
		c.markStale(staleRecheck)
		return true
	}
	c.staleUntil.CompareAndSwap(until, 0)
	return false
}

// Written removes from a set the slots in which this coordinator has no write in flight: every replica has responded or
// timed out.
func (c *Coordinator) Written(slots *engine.SlotSet) {
	for slot := range slots.All() {
		if c.writing[slot].Load() == 0 {
			slots[slot/64] &^= 1 << (slot % 64)
		}
	}
}

// Quiet reports whether this node has no write that awaits a replica, and no locked key.
func (c *Coordinator) Quiet() bool {
	if c.locks.Busy() {
		return false
	}
	for slot := range c.writing {
		if c.writing[slot].Load() != 0 {
			return false
		}
	}
	return true
}
