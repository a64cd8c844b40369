package serial

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// A script may use keys that it has not declared. It reads them optimistically, from the local store. The attempt then
// locks them too, while it keeps its other locks, and validates the run: if a second one would start from the same
// objects, the first is committed. Otherwise the transactions run again.

// growth is an attempt's state for that.
type growth struct {
	firstRun time.Time
	added    bool                       // parts were added after a run
	guessed  map[object.Key]causal.Node // see leaderNode
	inputs   []input                    // of the latest run, if it awaits validation; in the order of allKeys
}

// input is all that a run has assumed about one key.
type input struct {
	context        causal.Digest
	node           causal.Node
	atFirstPrimary bool
}

var (
	// errGrown discards a run that has found more keys, and cannot be validated.
	errGrown = errors.New("a transaction needs more locks")
	// errUnchanged ends a run at its start, because the previous one is valid.
	errUnchanged = errors.New("the keys are unchanged")
)

// propose runs the transactions, or validates their latest run. Its changes are final if it leaves no inputs.
func (a *attempt) propose() error {
	proposed, err := a.s.Store.Propose(a)
	if err != nil {
		a.inputs = nil
	}
	if errors.Is(err, errUnchanged) {
		return nil
	}
	a.Proposed = proposed
	return err
}

// runFuncs runs the transactions in order, and reports whether they have found more keys. Others wait for the attempt's
// locks, so after a quarter of a timeout such a transaction has to start over instead.
func (a *attempt) runFuncs(access *engine.Access, atFirstPrimary bool) (grown bool) {
	if a.firstRun.IsZero() {
		a.firstRun = time.Now()
	}
	mayGrow, complete := time.Since(a.firstRun) < a.s.timeout()/4, true
	for i := 0; i < len(a.txns) && access.Refused() == nil; i++ {
		txn := a.txns[i]
		a.refused, txn.AtFirstPrimary = txn, atFirstPrimary
		txn.Func.Run(access)
		switch err := access.Refused(); {
		case err == nil:
		case mayGrow && len(txn.Grow()) > 0:
			access.Abort(nil)
			grown, complete = true, complete && errors.Is(err, transaction.ErrMissedKeys)
		default:
			return false
		}
	}
	a.refused = nil
	if !complete {
		access.Refuse(errGrown)
	}
	return grown
}

// leaderNode returns the leader's dotNode for a key. For one that is not locked it guesses, the same throughout a run.
// No leader has the node 0, so a run without a guess is never valid.
func (a *attempt) leaderNode(key object.Key) causal.Node {
	if p := a.keys[key]; p != nil {
		return p.node
	}
	node, ok := a.guessed[key]
	if !ok {
		if a.guessed == nil {
			a.guessed = map[object.Key]causal.Node{}
		}
		node = causal.Node(a.s.view.Load().groupOf(key.Slot()).grantedNode.Load())
		a.guessed[key] = node
	}
	return node
}

func (a *attempt) readInputs(access *engine.Access, atFirstPrimary bool) (inputs []input) {
	for key := range a.allKeys {
		in := input{node: a.NodeOf(key), atFirstPrimary: atFirstPrimary}
		if o := access.Before(key); o != nil && !mutant.Breaks("found-keys-not-validated") {
			in.context = o.Context.Digest()
		}
		if len(inputs) == 0 && mutant.Breaks("declared-key-not-validated") {
			in = input{}
		}
		inputs = append(inputs, in)
	}
	return inputs
}

// hasSameInputs reports whether the latest run is valid, now that all its keys are locked.
func (a *attempt) hasSameInputs(access *engine.Access, atFirstPrimary bool) bool {
	return a.inputs != nil && slices.Equal(a.inputs, a.readInputs(access, atFirstPrimary))
}

// maxLockTries is how often an attempt asks for a lock that it must not wait for.
const maxLockTries = 4

// lockAdded is lock for parts that are out of order, so that waiting could deadlock. A slot is usually busy only for
// one round of votes. If it stays busy, the next attempt has all slots from its start.
func (a *attempt) lockAdded() error {
	for try := range maxLockTries {
		if try > 1 {
			a.s.Peers.Sleep(a.s.backoff(try - 1))
		}
		if err := a.lockParts(opTryLock, a.parts); err != nil || !slices.ContainsFunc(a.parts, (*part).unread) {
			return err
		}
	}
	return errConflict
}
