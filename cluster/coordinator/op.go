package coordinator

import (
	"github.com/kindredkv/kindred/cluster/dedup"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// op is one command of a batch, on its way through the batch's phases: plan, read, run, replicate, finish.
//
//	                    ┌───── nothing to replicate ─────┐
//	                    │                                ▼
//	planned ── Run ──▶ ran ──▶ replicating ── W acks ──▶ done
//	 │   │              │           │
//	 │   └─ Run ─▶ late │ store     │ too few acks, or
//	 │ no quorum    │   │ error     │ another attempt won
//	 ▼              ▼   ▼           ▼
//	 └──────────────┴───┴───────────┴──▶ failed
//
// Invariants:
//   - done and failed are final, and every op is in one of them when the batch finishes. Replies of replicas that
//     arrive later change only dedup.held and dedup.superseded, which decide about a rollback.
//   - The store may stop a run and repeat it, so Run is also called in the states ran and late. It undoes the earlier
//     run first.
//   - The parts of a transaction do not run one by one: they leave planned when the transaction function has run.
//   - A failed op has command.Err set and has added nothing to command.Reply.
//   - batch.open counts the ops that the current phase waits for: planned ones with an open tally while the batch
//     reads, and replicating ones afterwards.
//   - While requests to replicas are outstanding, batch.mu guards the op. During the run phase the store owns it.
type op struct {
	engine.Task
	b       *batch
	command *Command        // valid until the batch finishes: the submitter may reuse it then
	reqID   dedup.RequestID // the command's request id, which is needed for longer
	state   opState
	writes  bool // the op is counted in Coordinator.writing
	moved   bool // it has failed, and will be sent again
	replied int  // the length of command.Reply before the run
	placement
	tally        ring.Tally // among primaries: of the read while planned, of the write while replicating
	pendingTally ring.Tally // of the write, among the future primaries
	read         readProgress
	hints        hintProgress
	dedup        dedupProgress
	events       *pubsub.EventEntry // the command's keyspace events; nil for none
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
	choice ring.Quorum
	// primaries are the replicas of the slot, most often this node among them.
	primaries []ring.NodeID
	// future are the primaries after a ring change; nil when they are the same. A write needs W of them too, so that
	// the change does not lose it.
	future []ring.NodeID
	// fallbacks may replace primaries, in order; nil when there are none, or the command is strict.
	fallbacks []ring.NodeID
	// nonVoting is set when a transaction runs on a non-primary although all primaries answer. The local store does not
	// count then: a quorum that includes it need not overlap the next.
	nonVoting bool
}

// readProgress is the state of the read from R replicas that precedes the run.
type readProgress struct {
	rule      readRule
	consults  bool     // other replicas are asked; a ring change does not alter this
	degraded  bool     // fewer than R primaries are reachable, so hints must make up for them
	lagging   bool     // the store misses changes that it cannot get now, and another primary can take over
	behind    bool     // a primary has changes that the store could not get
	answered  bool     // the coordinator of a follower read has answered, or was given up on
	unapplied bool     // the local store has yet to apply a change that it has voted for
	votes     uint32   // see Votes.Version
	foreign   uint32   // see Orderer.ForeignChanges
	next      int      // the first candidate that has not been asked
	asked     int      // how many fallbacks have been asked
	viewIndex int      // the index of the command's first key in the batch's view
	overlay   []*merge // objects that replicas sent to a fallback, which stores them only with its own write
}

// hintProgress is the state of a write's sloppy quorum.
type hintProgress struct {
	primaryDown bool // some primary is unreachable
	next        int  // the first of fallbacks that has not been sent the changes
	used        int  // how many fallbacks have been sent them
	rehinted    int  // how often a fallback has been sent them again
}

// dedupProgress decides whether the changes of a command with a request id may have to be rolled back.
type dedupProgress struct {
	superseded   bool           // a replica has promised the command to another attempt
	blind        bool           // the reply and the changes do not depend on earlier values
	assigned     bool           // the request id is from assignID
	held         bool           // another store holds the changes
	unreplicated bool           // the local store alone may acknowledge them (W=1)
	reply        []byte         // recorded with the request id; nil if it is too long
	ranAt        int64          // by the store's clock, in milliseconds
	preceding    []dedup.Effect // see passOnReplies
	unshared     []object.Key   // keys whose changes are recorded as held by the local store alone
	oneKey       [1]object.Key  // backs unshared for a single key
}

// finished reports whether the op is in a final state.
func (o *op) finished() bool { return o.state >= opDone }

// failed reports whether the op has ended with an error.
func (o *op) failed() bool { return o.state == opFailed }

// hasRun reports whether command.Reply may hold the output of a run.
func (o *op) hasRun() bool { return o.state != opPlanned && o.state != opFailed && o.b.txn == nil }

// dropReply removes the output of a run, if there was one.
func (o *op) dropReply() {
	if o.hasRun() {
		o.command.Reply = o.command.Reply[:o.replied]
		o.command.Drop()
	}
}

// fail ends a command with an error and discards its reply: another node may still run it.
func (o *op) fail(err error) {
	o.dropReply()
	o.command.Err, o.state = err, opFailed
}

// missed ends a command that too few replicas confirmed.
func (o *op) missed() {
	if o.dedup.superseded {
		if o.dedup.assigned {
			o.command.RequestID = o.reqID
		}
		o.fail(ErrLate)
		return
	}
	if !o.b.refreshes {
		o.b.c.Stats.NoQuorum.Add(1)
	}
	o.fail(ErrNoQuorum)
}
