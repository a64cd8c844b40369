package serial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
)

// RunTxn runs a transaction with at least one key serially. It calls done once, later, from another goroutine.
func (s *Service) RunTxn(txn *transaction.Txn, done func()) {
	j := &job{txn: txn, done: done}
	for _, key := range txn.Keys {
		j.slots = append(j.slots, key.Slot())
	}
	slices.Sort(j.slots)
	j.slots = slices.Compact(j.slots)
	txn.Err, txn.AtFirstPrimary = nil, true
	s.schedule(j)
}

// errConflict means that an attempt has lost a lock, and has no effect.
var errConflict = errors.New("a lock was revoked")

// runTxns runs transactions on the same slots as one, and repeats that while it loses locks.
func (s *Service) runTxns(group []*job) error {
	for try, began := 0, time.Now(); time.Since(began) < s.timeout(); try++ {
		id, err := s.newID()
		if err != nil {
			return err
		}
		a := &attempt{s: s, id: id, slots: group[0].slots, parts: make([]part, len(group[0].slots))}
		for _, j := range group {
			if j.txn.Err == nil {
				a.txns = append(a.txns, j.txn)
			}
		}
		if err := a.run(); !errors.Is(err, errConflict) {
			return err
		}
		s.Peers.Sleep(s.backoff(try + 1))
	}
	return errBusy
}

// attempt is one try of a group of transactions: it locks their slots, runs their functions here, and commits.
type attempt struct {
	s     *Service
	id    requestID
	txns  []*transaction.Txn // those that have not aborted
	slots []object.Slot
	parts []part // one for each slot

	refused *transaction.Txn // the one that failed the latest run
	events  []pubsub.Event   // of expired keys
}

// part is an attempt's state in one slot.
type part struct {
	keys    []object.Key      // sorted
	token   lockToken         // zero without the lock
	read    bool              // the leader has returned the versions of all keys
	overlay []engine.Proposal // those that the local store may miss
	changes []engine.Proposal
}

func (a *attempt) run() error {
	a.s.running.Store(a.id, true)
	defer a.s.running.Delete(a.id)
	if err := a.execute(); err != nil || len(a.txns) == 0 {
		a.unlockFrom(0)
		return err
	}
	if err := a.commit(); err != nil {
		return err
	}
	a.s.PublishEvents(a.events)
	for _, txn := range a.txns {
		if txn.OnCommit != nil {
			txn.OnCommit()
		}
	}
	return nil
}

// maxExtensions bounds how often an attempt runs again for more keys.
const maxExtensions = 8 * maxGroupTxns

// execute locks the slots and computes the changes. A transaction that aborts gets its error and leaves the group,
// unless it only needs more keys of the locked slots.
func (a *attempt) execute() error {
	for runs := 0; len(a.txns) > 0; runs++ {
		a.assignKeys()
		if err := a.lock(); err != nil {
			return err
		}
		changes, err := a.s.Store.Propose(a, a.inScope)
		if key, found := oversized(changes); found {
			uses := func(txn *transaction.Txn) bool { return slices.Contains(txn.Keys, key) }
			a.refused, err = a.txns[max(0, slices.IndexFunc(a.txns, uses))], errTooLarge
		}
		switch txn := a.refused; {
		case err == nil:
			for _, change := range changes {
				p := a.partOf(change.Key)
				p.changes = append(p.changes, change)
			}
			return nil
		case errors.Is(err, engine.ErrDiskFull):
			return coordinator.ErrNoRoom
		case txn == nil || isLocal(err):
			return fmt.Errorf("%w: %w", coordinator.ErrClusterDown, err)
		case runs < maxExtensions && a.extend(txn):
		default:
			txn.Err = err
			a.txns = slices.DeleteFunc(a.txns, func(o *transaction.Txn) bool { return o == txn })
		}
	}
	return nil
}

// extend lets an aborted transaction add the keys that it missed, and reports whether the attempt can go on with them.
func (a *attempt) extend(txn *transaction.Txn) bool {
	extended := txn.Extend != nil && txn.Extend()
	return extended && !slices.ContainsFunc(txn.Keys, func(key object.Key) bool { return a.partOf(key) == nil })
}

// assignKeys adds the transactions' keys to their parts.
func (a *attempt) assignKeys() {
	var added []object.Key
	for _, txn := range a.txns {
		for _, key := range txn.Keys {
			if !a.inScope(key) {
				added = append(added, key)
			}
		}
	}
	for _, key := range added {
		p := a.partOf(key)
		p.keys, p.read = append(p.keys, key), false
	}
	for i := range a.parts {
		a.parts[i].keys = distinct(a.parts[i].keys)
	}
}

func (a *attempt) partOf(key object.Key) *part {
	if i, ok := slices.BinarySearch(a.slots, key.Slot()); ok {
		return &a.parts[i]
	}
	return nil
}

func (a *attempt) inScope(key object.Key) (found bool) {
	if p := a.partOf(key); p != nil {
		_, found = slices.BinarySearchFunc(p.keys, key, compareKeys)
	}
	return found
}

// Run implements engine.Func.
func (a *attempt) Run(access *engine.Access) {
	a.refused, a.events = nil, nil
	for i := range a.parts {
		committed{changes: a.parts[i].overlay}.Run(access)
	}
	for _, txn := range a.txns {
		if access.Refused() == nil {
			a.refused = txn
			txn.Func.Run(access)
		}
	}
	if access.Refused() != nil {
		return
	}
	a.refused = nil
	for i := range a.parts {
		a.events = append(a.events, a.s.removeExpired(access, a.parts[i].keys)...)
	}
}
