package serial

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/coordinator"
	"github.com/kindredkv/kindred/cluster/journal"
	"github.com/kindredkv/kindred/cluster/pubsub"
	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transaction"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// RunTxn runs a transaction with at least one key. It calls done once, later, from another goroutine.
func (s *Service) RunTxn(txn *transaction.Txn, done func()) {
	txn.Err = nil
	s.schedule(&job{slots: slotsOfTxns(txn), txn: txn, done: done})
}

func slotsOfTxns(txns ...*transaction.Txn) (slots []object.Slot) {
	for _, txn := range txns {
		for _, key := range txn.Keys {
			slots = append(slots, key.Slot())
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// errConflict means that an attempt has lost a lock, and has no effect.
var errConflict = errors.New("a lock was revoked")

// runTxns runs transactions as one, and repeats that while it loses locks. If open is set, later jobs may join the
// first attempt. It returns all jobs.
func (s *Service) runTxns(jobs []*job, open bool) ([]*job, error) {
	for try, began := 0, time.Now(); time.Since(began) < s.timeout(); try++ {
		a, err := s.newAttempt(jobs)
		if err == nil {
			a.open = open && try == 0
			err = a.run()
			jobs, jobs[0].reran = a.jobs, a.aborts > 0
		}
		if s.leavesUnordered(err) {
			return jobs, coordinator.ErrUnordered
		}
		if !errors.Is(err, errConflict) {
			return jobs, err
		}
		s.Peers.Sleep(s.backoff(try + 1))
	}
	return jobs, errBusy
}

// attempt is one try of some transactions: it locks their slots, runs their functions here, and commits.
type attempt struct {
	s      *Service
	id     requestID
	view   *view // when it began
	jobs   []*job
	open   bool               // later jobs may join: see joinWaiting
	txns   []*transaction.Txn // those that have not aborted
	quorum ring.Quorum
	by     uint64 // the client, if there is only one

	parts  []*part // in the order of their groups, except for those that were added to locked ones
	partOf map[object.Slot]*part
	keys   map[object.Key]*part

	lacksSpace bool // in any of their groups

	aborts  int              // transactions that have left
	refused *transaction.Txn // the one that failed the latest run
	engine.Proposed
	events []pubsub.Event // of expired keys

	growth
}

// part is an attempt's state in one replica group.
type part struct {
	slots []object.Slot
	keys  []object.Key
	token lockToken // zero without the lock
	read  bool      // the leader has returned the versions of all keys, and the fields below

	overlay        []engine.Proposal // the versions that the local store may miss
	paged          []*pagedKey
	node           causal.Node
	atFirstPrimary bool
}

func (s *Service) newAttempt(jobs []*job) (a *attempt, err error) {
	a = &attempt{s: s, view: s.view.Load(), partOf: map[object.Slot]*part{}, keys: map[object.Key]*part{}}
	a.setJobs(jobs)
	a.id, err = s.newID()
	return a, err
}

func (a *attempt) run() error {
	a.s.running.Store(a.id, true)
	defer a.s.running.Delete(a.id)
	defer a.s.InFlight.End(a.s.InFlight.Begin())
	if err := a.execute(); err != nil || len(a.txns) == 0 {
		a.unlock(a.parts)
		return err
	}
	var err error
	if len(a.Changes) > 0 {
		err = a.commit()
	} else if err = a.validate(); err == nil {
		a.announce()
	}
	if a.s.ordinary && errors.Is(err, coordinator.ErrClusterDown) {
		return errConflict // the next attempt finds out whether it can do without a majority
	}
	return err
}

func (a *attempt) commit() error {
	s := a.s
	d, committed, err := a.decide()
	if !committed {
		if errors.Is(err, coordinator.ErrNoQuorum) && s.Journal.On() {
			s.Journal.AddProposals(journal.Omitted, a.Changes)
		}
		return err
	}
	if s.Journal.On() {
		s.Journal.AddProposals(journal.Written, a.Changes)
	}
	a.announce()
	q := request{quorum: a.quorum, by: a.by}
	if int(a.quorum.W) > s.view.Load().groupOf(d.home).majority() {
		q.keys = slices.Collect(maps.Keys(a.keys))
	}
	mayBeLost := func(c engine.Proposal) bool { return c.IsDelta && s.isOrdinary(c.Key) }
	if s.applyIntents(d, q) != nil && (s.ordinary || slices.ContainsFunc(a.Changes, mayBeLost)) {
		return coordinator.ErrNoQuorum // a leaderless read may miss a part, or a leader abandon it
	}
	return err
}

func (a *attempt) announce() {
	a.s.Store.LogProposed(a.Proposed)
	a.s.PublishEvents(a.events)
	for _, txn := range a.txns {
		if txn.OnCommit != nil {
			txn.OnCommit()
		}
	}
}

// execute locks the slots and computes the changes. A transaction that aborts gets its error and leaves the attempt,
// unless it only needs more keys.
func (a *attempt) execute() (err error) {
	for len(a.txns) > 0 {
		a.assignKeys()
		if err := a.lock(); err != nil {
			return err
		}
		err = a.propose()
		if a.missedPage() {
			return errConflict
		}
		if _, found := a.s.oversized(a.Changes, err); found && len(a.txns) > 1 {
			return errTooLargeTogether
		} else if found {
			a.refused, err = a.txns[0], errTooLarge
		}
		if a.s.leavesUnordered(err) {
			err = coordinator.ErrUnordered
		}
		switch txn := a.refused; {
		case err == nil && a.inputs == nil:
			a.Changes = slices.DeleteFunc(a.Changes, func(c engine.Proposal) bool { return a.keys[c.Key] == nil })
			return nil
		case err == nil || errors.Is(err, errGrown):
		case errors.Is(err, engine.ErrDiskFull):
			return coordinator.ErrNoRoom
		case txn == nil || isLocal(err):
			return fmt.Errorf("%w: %w", coordinator.ErrClusterDown, err)
		default:
			txn.Err, a.aborts, a.inputs = err, a.aborts+1, nil
			a.txns = slices.DeleteFunc(a.txns, func(o *transaction.Txn) bool { return o == txn })
		}
	}
	return nil
}

// assignKeys adds the transactions' keys to their parts. Slots that are not yet locked get new parts.
func (a *attempt) assignKeys() {
	others := slices.DeleteFunc(slotsOfTxns(a.txns...), func(slot object.Slot) bool { return a.partOf[slot] != nil })
	a.added = a.added || (!a.firstRun.IsZero() && len(others) > 0)
	for slots := range a.s.view.Load().split(others) {
		p := &part{slots: slots}
		for _, slot := range slots {
			a.partOf[slot] = p
		}
		a.parts = append(a.parts, p)
	}
	for _, txn := range a.txns {
		for _, key := range txn.Keys {
			if a.keys[key] == nil {
				p := a.partOf[key.Slot()]
				a.keys[key], p.keys = p, append(p.keys, key)
				p.read = p.read && mutant.Breaks("found-keys-not-read")
			}
		}
	}
}

// NodeOf implements engine.Proposer.
func (a *attempt) NodeOf(key object.Key) causal.Node {
	return a.s.nodeOf(key, a.leaderNode(key), a.txns[0].Quorum.Strict == ring.Serial) // they have the same quorum
}

// Exclusive implements engine.Proposer.
func (a *attempt) Exclusive(key object.Key) bool { return a.s.allowsPatches(key) }

// DryRuns implements engine.DryRunner.
func (a *attempt) DryRuns(to *engine.DryRuns) {
	for key := range a.keys {
		to.AddKey(key)
	}
}

// Run implements engine.Func.
func (a *attempt) Run(access *engine.Access) {
	a.refused, a.guessed = nil, nil
	access.UseReservedSpace() // the leaders' versions are not stored here
	access.SetReplicasFull(a.lacksSpace)
	first := true
	for _, p := range a.parts {
		first = first && (p.atFirstPrimary || !a.s.ordinary)
		for i := range p.overlay {
			mergeWhole(access, &p.overlay[i], nil)
		}
		for _, k := range p.paged {
			access.Import(k.key, k.record, k.read)
		}
	}
	if !a.lacksSpace && a.hasSameInputs(access, first) {
		access.Refuse(errUnchanged)
		return
	}
	a.inputs, a.events = nil, nil
	grown := a.runFuncs(access, first)
	if access.Refused() != nil {
		return
	}
	for key := range a.allKeys {
		a.events = a.s.removeExpired(a.events, access, key)
	}
	if grown && (!a.added || !mutant.Breaks("rerun-not-validated")) {
		a.inputs = a.readInputs(access, first)
	}
}

// allKeys yields the keys of each transaction.
func (a *attempt) allKeys(yield func(object.Key) bool) {
	for _, txn := range a.txns {
		for _, key := range txn.Keys {
			if !yield(key) {
				return
			}
		}
	}
}
