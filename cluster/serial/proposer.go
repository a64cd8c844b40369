package serial

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// term is this node's leadership of a slot under one ballot and one view. After any error it must be discarded.
type term struct {
	s      *Service
	slot   object.Slot
	view   *view
	ballot ballot
	// entry is the latest entry. Its changes are in the local store.
	entry *entry
	// current means that the local store has all committed changes of the slot.
	current bool
	// rival is the counter of a promise for which an acceptor has refused its vote, even after its round; or 0.
	rival atomic.Uint64
	lock  *lock // usually nil
	// grants counts the locks granted.
	grants uint64
}

// takeOver makes this node the leader of a slot, with a counter above the given one.
func (s *Service) takeOver(v *view, slot object.Slot, above uint64) (*term, error) {
	t := &term{s: s, slot: slot, view: v, entry: noEntry}
	votes, err := t.prepare(above)
	if err != nil && t.outbid() { // this node had missed some ballots
		votes, err = t.prepare(t.rival.Load())
	}
	if err != nil && t.ballot.closed() {
		return nil, errSlotClosed
	}
	if err != nil {
		return nil, err
	}
	s.counters.takeovers.Add(1)
	for _, v := range votes {
		if v.accepted.compare(t.entry) > 0 && (v.node == s.Self || !mutant.Breaks("takes-own-entry")) {
			t.entry = v.accepted
		}
	}
	t.compareRoots(votes)
	found := *t.entry
	t.entry = &found
	if mutant.Breaks("takeover-drops-intent") {
		found.intent = nil
	}
	if !found.hasChanges() {
		return t, nil // finish proposes it again
	}
	if err := s.apply(slot, s.Self, found.previous); err != nil {
		return nil, err
	}
	return t, await(func(done func(error)) { t.propose(&found, done) })
}

// outbid reports whether an acceptor will not vote in this term.
func (t *term) outbid() bool { return t.rival.Load() >= t.ballot.counter }

func (t *term) prepare(above uint64) ([]vote, error) {
	t.ballot = ballot{above + 1, t.s.Store.Node()}
	return t.vote(voteRequest{phase: phasePrepare})
}

// compareRoots sets current if a quorum of stores holds just what the local one does.
func (t *term) compareRoots(votes []vote) {
	own, equal := t.s.root(t.slot), []voter{{node: t.s.Self}}
	for _, v := range votes {
		if v.root == own && v.node != t.s.Self {
			equal = append(equal, v.voter)
		}
	}
	t.current = t.current || t.view.isQuorum(t.slot, equal) || mutant.Breaks("trusts-own-store")
}

// owns reports whether the local store is known to have every acknowledged write of the keys.
func (t *term) owns(keys []object.Key) bool { return t.current && t.view.matchesAll(keys) }

// refresh reads keys from a quorum into the local store, unless it owns them.
func (t *term) refresh(keys []object.Key) error {
	if len(keys) == 0 || t.owns(keys) {
		return nil
	}
	votes, err := t.vote(voteRequest{phase: phaseConfirm, keys: keys})
	if err != nil {
		return err
	}
	for _, v := range votes {
		for i, key := range keys {
			// errLost is no failure here: the version was reaped or rolled back meanwhile.
			if err := t.s.catchUp(v.node, key, v.contexts[i]); errors.Is(err, errBehind) {
				return err
			}
		}
	}
	t.compareRoots(votes)
	return nil
}

// propose commits an entry, and applies its changes. It does not block.
func (t *term) propose(e *entry, done func(error)) {
	e.ballot, e.seq = t.ballot, t.entry.seq+1
	e.trim(t.view, 2*t.s.timeout())
	if mutant.Breaks("applies-before-majority") {
		t.s.applyLater(t.slot, e.changes, func(error) {})
	}
	t.startRound(voteRequest{phase: phaseAccept, entry: e}, func(err error) {
		if err != nil {
			done(err)
			return
		}
		t.entry = e
		t.s.applyLater(t.slot, e.changes, done)
	})
}

// finish makes the results of a request valid. It commits next or, if that is nil, confirms that the latest entry still
// is the latest. It does not block.
func (t *term) finish(next *entry, done func(error)) {
	notOwned := func(p engine.Proposal) bool { return !t.owns([]object.Key{p.Key}) }
	switch {
	case next == nil && t.entry.ballot != t.ballot && !mutant.Breaks("no-rewrite"):
		// A minority may hold another proposal, which a later leader would prefer to an older ballot's.
		t.propose(t.entry.next(), done)
	case next == nil && mutant.Breaks("read-not-confirmed"):
		done(nil)
	case next == nil:
		t.startRound(voteRequest{phase: phaseConfirm}, done)
	case slices.ContainsFunc(next.changes, notOwned):
		t.propose(next, func(err error) {
			if err != nil {
				done(err)
			} else {
				t.propose(next.next(), done) // ordinary reads and compareRoots see only what is in the stores
			}
		})
	default:
		t.propose(next, done)
	}
}
