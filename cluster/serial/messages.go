package serial

import (
	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// The kinds of requests between nodes. They and the other numbers in this file are part of the peer protocol, since
// transport.VersionSerial.
const (
	kindRequest uint8 = 100 + iota // origin to leader: a request
	kindVote                       // leader to acceptor: a voteRequest
	kindRunning                    // to an origin: whether it still runs a transaction
	kindCopy                       // bootstrapping node to acceptor: the registers of a set of slots
	kindReopen                     // to an acceptor: an operator has accepted the loss of stores
)

// Handles reports whether a kind of request is for Service.Serve.
func Handles(kind uint8) bool { return kind >= kindRequest && kind <= kindReopen }

// op is what a request asks of a slot's leader.
type op uint8

const (
	opRun     op = iota // run commands
	opLock              // lock the slot for a transaction, and return its keys
	opTryLock           // likewise, but without waiting
	opUnlock            // release the lock
	opPrepare           // turn the lock into an intent or, without changes, validate and release it
	opCommit            // home slot: commit the changes and record the decision
	opApply             // commit the intent
	opAbort             // drop the lock or the intent
	opOutcome           // home slot: report whether the transaction has committed, and otherwise abort it
	opForget            // home slot: drop the decision
	opSettle            // propose an entry without changes
	ops
)

// lockToken identifies one grant of a slot's lock.
type lockToken struct {
	ballot ballot
	grant  uint64
}

// request is a message to a slot's leader.
type request struct {
	op      op
	slot    object.Slot
	id      requestID
	retry   bool // an earlier attempt may still take effect
	relayed bool // another primary has passed it on

	commands []*coordinator.Command // opRun
	keys     []object.Key           // opLock
	token    lockToken              // opUnlock, opPrepare, opCommit
	changes  []engine.Proposal      // opPrepare, opCommit
	slots    []object.Slot          // opPrepare: the home slot; opCommit: the slots with intents
}

// status is the outcome of a request.
type status uint8

const (
	statusOK         status = iota
	statusNotDone           // nothing was proposed; another attempt may succeed
	statusNoMajority        // nothing was proposed, because too few acceptors are reachable
	statusUnknown           // it may take effect
	statusConflict          // the transaction does not hold the lock, or has aborted
	statusTooLarge          // opLock: a key does not fit in a message
	statusOtherView         // the nodes must exchange their member records first
	statusClosed            // nothing was proposed, because the slot is closed: see loss.go
)

// response is a leader's answer to a request.
type response struct {
	status  status
	payload []byte
}

// grant is the payload of the response to opLock.
type grant struct {
	token    lockToken
	versions []version // of the request's keys
}

// version is a key at the leader.
type version struct {
	context causal.Context
	whole   []byte // the encoded object; empty if there is none, or the origin is to fetch what it misses
}

// phase is what a leader asks of an acceptor.
type phase uint8

const (
	phasePrepare phase = iota // promise the ballot, and return the accepted entry
	phaseAccept               // accept the entry
	phaseConfirm              // confirm that no higher ballot is promised, and return the contexts of the keys
	phases
)

// voteRequest is a message to an acceptor.
type voteRequest struct {
	phase  phase
	slot   object.Slot
	ballot ballot
	entry  *entry
	keys   []object.Key
}

// describesStore reports whether the votes on a request say what their stores hold.
func (q *voteRequest) describesStore() bool { return q.phase == phasePrepare || len(q.keys) > 0 }

// vote is an acceptor's answer.
type vote struct {
	voter    // the node is not sent
	granted  bool
	promised ballot
	accepted *entry           // phasePrepare
	root     uint64           // of the slot's Merkle tree; see describesStore
	contexts []causal.Context // phaseConfirm
}
