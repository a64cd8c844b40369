package serial

import (
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// The kinds of requests between nodes. They and the other numbers in this file are part of the peer protocol.
const (
	kindSlotRequest uint8 = 100 + iota // refused: the kindRequest of nodes below transport.VersionOrdered
	kindSlotVote                       // refused: their kindVote
	kindRunning                        // to any node: whether its origin still runs a transaction
	kindCopy                           // bootstrapping node to acceptor: the registers of a set of slots
	kindReopen                         // to an acceptor: an operator has accepted the loss of stores
	kindRequest                        // origin to leader: a request
	kindVote                           // leader to acceptor: a voteRequest
	kindPages                          // origin to leader: a pagesRequest

	// ordinaryKinds is added to the kinds of the Service for ordinary keys.
	ordinaryKinds uint8 = 10
)

// Handles reports whether a kind of request is for Consensus.Serve.
func Handles(kind uint8) bool { return kind >= kindSlotRequest && kind <= kindPages+ordinaryKinds }

// op is what a request asks of a leader.
type op uint8

const (
	opRun     op = iota // run commands
	opLock              // lock the slots for a transaction, and return its keys
	opTryLock           // likewise, but without waiting
	opUnlock            // release the lock
	opPrepare           // validate the lock, and turn it into an intent if there are changes
	opCommit            // validate and release the lock; with changes, commit them and record the decision
	opApply             // commit the intents
	opAbort             // drop the lock or the intents
	opOutcome           // home slot: report whether the transaction has committed, and otherwise abort it
	opForget            // drop the transaction's decision, and finished results
	opSettle            // propose an entry
	ops
)

// lockToken identifies one grant of a lock.
type lockToken struct {
	ballot ballot
	grant  uint64
}

// request is a message to a leader.
type request struct {
	op     op
	slots  []object.Slot // at least one, all of one group; those of commands may repeat
	quorum ring.Quorum   // see Service.quorumOf
	by     uint64        // as in coordinator.Command; follows the encoding if the receiver knows it

	id       requestID     // zero unless it must take effect once
	floor    causal.Time   // the origin repeats no request below this number
	finished []causal.Time // nor these, of which no other attempt exists; also transactions without intents
	retry    bool          // an earlier attempt may still take effect
	relayed  bool          // another primary has passed it on

	read originRead // if it reads keys

	commands []*coordinator.Command // opRun
	joined   int                    // opRun: the number of clients besides the first

	txn      requestID
	token    lockToken
	keys     []object.Key      // opLock; opApply if W is above a majority
	changes  []engine.Proposal // opPrepare, opCommit
	home     object.Slot       // opPrepare, opCommit
	others   []object.Slot     // opCommit: the slots with intents
	recovers bool              // opApply: the sender is not the transaction's origin
}

func (q *request) locksSlots() bool { return q.op == opLock || q.op == opTryLock }
func (q *request) readsKeys() bool  { return q.op == opRun || q.locksSlots() }

// mayTakeEffect reports whether clients could notice the request if its response is lost.
func (q *request) mayTakeEffect() bool {
	return writes(q.commands) || (q.op == opCommit && len(q.changes) > 0)
}

func (q *request) writesStores() bool { return q.op == opApply || q.mayTakeEffect() }

// allKeys yields the keys that the request names, some perhaps twice.
func (q *request) allKeys(yield func(object.Key) bool) {
	for _, c := range q.commands {
		for key := range c.Keys {
			if !yield(key) {
				return
			}
		}
	}
	for _, key := range append(keysOf(q.changes), q.keys...) {
		if !yield(key) {
			return
		}
	}
}

// status is the outcome of a request.
type status uint8

const (
	statusOK              status = iota
	statusNotDone                // nothing was proposed; another attempt may succeed
	statusNoMajority             // nothing was proposed, because too few acceptors respond
	statusUnknown                // it may take effect
	statusConflict               // a lock is not held, or the request would have to wait and must not
	statusTooLarge               // opLock: a key does not fit in a message
	statusOtherView              // the nodes must exchange their member records first
	statusClosed                 // nothing was proposed, because the slot is closed: see loss.go
	statusDown                   // nothing was proposed, because too few nodes are even connected
	statusUnordered              // nothing was proposed, and it is to be a leaderless write
	statusUnderReplicated        // it is committed, but in too few stores
	statusAbandoned              // not sent: statusUnknown, because the node is silent or slow
	statusLacksSpace             // opLock: granted, but no data may be added; statusOK to an older node
)

// response is a leader's answer to a request.
type response struct {
	status  status
	payload []byte
	late    <-chan response // with statusAbandoned, it gets the node's answer, or the failure of the call
}

// grant is the payload of the response to opLock.
type grant struct {
	token    lockToken
	node     causal.Node // see leader.dotNode
	versions []version   // of the request's keys
}

// version is a key at the leader, and empty if it has none. With only a context, the origin is to fetch what it misses.
type version struct {
	context causal.Context
	content []byte // the encoded object; with a context, its pages from the root
}

// phase is what a leader asks of an acceptor.
type phase uint8

const (
	phasePrepare phase = iota // promise the ballot, and return the accepted entries
	phaseAccept               // accept the entry
	phaseConfirm              // confirm that no higher ballot is promised
	phases
)

// voteRequest is a message to an acceptor.
type voteRequest struct {
	phase       phase
	slot        object.Slot // any of the group
	ballot      ballot
	entry       *entry
	leaderVoted bool          // the leader has accepted the entry, and logged that
	newest      causal.Time   // nothing new in the entry is later
	compare     []object.Slot // whose Merkle roots are wanted
}

// vote is an acceptor's answer.
type vote struct {
	voter    // the node is not sent
	granted  bool
	full     bool // its disk is nearly full
	promised ballot
	rows     []row         // phasePrepare: the group's registers
	missing  []object.Slot // phaseAccept: where it could not apply the committed changes
	roots    []uint64      // of voteRequest.compare
}
