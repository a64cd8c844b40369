package serial

import (
	"errors"
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
)

// This file brings committed changes into the local store.

var (
	// errBehind means that the store misses a version of a key, and could not fetch it now.
	errBehind = errors.New("a version of the key could not be fetched")
	// errLost means that no acceptor has that version.
	errLost = errors.New("no replica has a version of the key")
)

func (s *Service) root(slot object.Slot) uint64 {
	tree := s.Store.Tree(slot)
	return tree.Root()
}

func (s *Service) contextOf(key object.Key) (causal.Context, error) {
	o, err := s.Store.Peek(key)
	if o == nil {
		return nil, err
	}
	return o.Context, err
}

func (s *Service) covers(key object.Key, context causal.Context) bool {
	own, err := s.contextOf(key)
	return err == nil && own.CoversAll(context)
}

// catchUp makes the store cover a context of a key. It fetches from the node that is likely to have it, and then from
// all acceptors.
func (s *Service) catchUp(likely ring.NodeID, key object.Key, context causal.Context) error {
	if s.covers(key, context) {
		return nil
	}
	failure, acceptors := errLost, s.view.Load().acceptors(key.Slot())
	// Each is asked twice, because the first fetch may join one that began before it had the version.
	for _, id := range slices.Concat([]ring.NodeID{likely}, acceptors, acceptors) {
		if id == s.Self {
			continue
		}
		if err := s.fetch(id, key); err != nil {
			failure = errBehind
		}
		if s.covers(key, context) {
			return nil
		}
	}
	return failure
}

// fetch waits for Options.Fetch, which continues if it takes longer than a request.
func (s *Service) fetch(from ring.NodeID, key object.Key) error {
	if !s.responsive(from) {
		return errBehind
	}
	ended := make(chan response, 1)
	end := s.expect(from, time.Now(), func(r response) { ended <- r })
	defer time.AfterFunc(s.timeout(), func() { end(response{status: statusUnknown}) }).Stop()
	s.Fetch(from, key, func(err error) { end(response{status: okIf(err == nil)}) })
	if r := <-ended; r.status != statusOK {
		return errBehind
	}
	return nil
}

// makeApplicable makes sure that the store can apply changes: their times are not too far ahead, and it has the
// versions on which deltas build. A version that is lost with all its replicas must not block the slot forever, so it
// is only logged, and its delta has no effect.
func (s *Service) makeApplicable(likely ring.NodeID, changes []engine.Proposal) error {
	for _, change := range changes {
		base, result, err := contextsOf(change)
		if err == nil {
			err = s.Store.ObserveTime(result.Newest())
		}
		if err == nil && len(base) > 0 {
			err = s.catchUp(likely, change.Key, base)
		}
		if errors.Is(err, errLost) {
			s.Logger.Error("a serial change cannot be applied", "slot", change.Key.Slot(), "error", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// requireApplicable fails a txn function if makeApplicable would have to fetch something, or would fail.
func requireApplicable(access *engine.Access, changes []engine.Proposal) {
	for _, change := range changes {
		base, result, err := contextsOf(change)
		if err == nil {
			err = access.Observe(result)
		}
		if err != nil {
			access.Refuse(err)
		} else if len(base) > 0 {
			if o := access.Raw(change.Key); o == nil || !o.Context.CoversAll(base) {
				access.Refuse(errBehind)
			}
		}
	}
}

// contextsOf returns the context that a change needs, which is empty for a whole object, and the one that it leaves.
func contextsOf(change engine.Proposal) (base, result causal.Context, err error) {
	if !change.IsDelta {
		return nil, object.ContextOf(change.Encoding), nil
	}
	delta, err := object.DecodeDelta(change.Encoding)
	if err != nil {
		return nil, nil, err
	}
	return delta.Base, delta.Context(), nil
}

// apply writes committed changes of distinct keys to the store, atomically. It is idempotent.
func (s *Service) apply(slot object.Slot, leader ring.NodeID, changes []engine.Proposal) error {
	if len(changes) == 0 {
		return nil
	}
	if err := s.makeApplicable(leader, changes); err != nil {
		return err
	}
	task := &engine.Task{Slot: slot, Func: committed{changes, leader == s.Self}}
	task.Large = sizeOf(changes) > largeEntry
	s.do(task)
	if task.Err == nil && leader == s.Self && s.Journal.On() {
		s.Journal.AddProposals(changes)
	}
	return task.Err
}

// applyLater is apply at the leader. It does not block, so the changes of many slots share a commit.
func (s *Service) applyLater(slot object.Slot, changes []engine.Proposal, done func(error)) {
	if len(changes) == 0 {
		done(nil)
		return
	}
	task := &engine.Task{Slot: slot, Func: checked{committed{changes, true}}, Large: sizeOf(changes) > largeEntry}
	ran := func() {
		if task.Err != nil {
			s.resume(func() { done(s.apply(slot, s.Self, changes)) })
			return
		}
		if s.Journal.On() {
			s.Journal.AddProposals(changes)
		}
		done(nil)
	}
	if finished := s.Store.Do([]*engine.Task{task}, ran); finished {
		ran()
	}
}

// checked is committed, but fails if something must be fetched first.
type checked struct{ committed }

// Run implements engine.Func.
func (c checked) Run(access *engine.Access) {
	requireApplicable(access, c.changes)
	c.committed.Run(access)
}

// do is the blocking form of Store.Do.
func (s *Service) do(tasks ...*engine.Task) {
	if len(tasks) == 0 {
		return
	}
	done := make(chan struct{})
	if finished := s.Store.Do(tasks, func() { close(done) }); !finished {
		<-done
	}
}

// committed is the txn function that merges changes.
type committed struct {
	changes  []engine.Proposal
	atLeader bool
}

// Run implements engine.Func.
func (c committed) Run(access *engine.Access) {
	for _, change := range c.changes {
		if err := c.merge(access, change); err != nil {
			access.Refuse(err)
		}
	}
}

// Keys implements engine.Keyed.
func (c committed) Keys(yield func(object.Key) bool) {
	for _, change := range c.changes {
		if !yield(change.Key) {
			return
		}
	}
}

func (c committed) merge(access *engine.Access, change engine.Proposal) error {
	if change.IsDelta {
		delta, err := object.DecodeDelta(change.Encoding)
		if err != nil {
			return err
		}
		if applied := access.Apply(change.Key, delta, change.Encoding); applied && c.atLeader {
			access.LogAsWrite(change.Key, delta)
		}
		return nil
	}
	o, err := object.Decode(change.Encoding)
	if err == nil {
		access.Merge(change.Key, o)
	}
	return err
}
