package engine

import (
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/engine/txn"
)

// Proposal is a change of one key that no store has applied.
type Proposal = txn.Proposal

// Propose runs a function on the caller's goroutine, and returns its changes instead of applying them. The function may
// change the keys for which inScope is true. Proposals of a key share an actor, so the caller must apply one only if
// its function saw every proposal of the key that was applied anywhere before.
func (s *Store) Propose(fn Func, inScope func(object.Key) bool) ([]Proposal, error) {
	return s.propose(fn, inScope, false)
}

// TryPropose is Propose for a caller that must not block. It fails if the function is expensive, or would have to wait.
func (s *Store) TryPropose(fn Func, inScope func(object.Key) bool) ([]Proposal, error) {
	return s.propose(fn, inScope, true)
}

func (s *Store) propose(fn Func, inScope func(object.Key) bool, mayStop bool) ([]Proposal, error) {
	r, reused := s.proposers.Get().(*txn.Runner)
	if !reused {
		r = txn.NewRunner(&s.base)
	}
	defer s.proposers.Put(r)
	defer r.End()
	opts := txn.Options{Now: s.Now().UnixMilli(), Scope: &proposalScope{has: inScope}, Transaction: true, Propose: true}
	opts.MayRestart = mayStop
	if err := r.Run(fn, opts); err != nil {
		return nil, err
	}
	list := r.Proposals()
	if s.db.Failed() { // a page may have been unreadable
		return nil, ErrFailed
	}
	return list, nil
}

// proposalScope is the txn.Scope of Propose.
type proposalScope struct {
	has     func(object.Key) bool
	changes []Change // stays empty, since nothing is committed
}

// PartOf implements txn.Scope.
func (p *proposalScope) PartOf(key object.Key) txn.Part {
	if p.has(key) {
		return txn.Part{Changes: &p.changes}
	}
	return txn.Part{}
}

// WrittenSerially reports whether a proposal was ever applied to an object, which may be nil.
func WrittenSerially(o *object.Object) bool { return txn.SerialEntry(o).Time != 0 }

// Timestamp returns a time later than all that the store has issued, including before a crash.
func (s *Store) Timestamp() (causal.Time, error) {
	dot, err := s.base.NewDot(nil, s.Now().UnixMilli())
	return dot.Time, err
}

// ObserveTime advances the store's clock past a time. It fails if merging a write of that time would.
func (s *Store) ObserveTime(t causal.Time) error { return s.base.Observe(t) }
