package serial

import (
	"slices"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// decide is the acceptor's rule. It returns the register after a request, and whether the vote is granted.
func (r register) decide(q *voteRequest) (register, bool) {
	order := q.ballot.compare(r.promised)
	switch q.phase {
	case phasePrepare:
		if order > 0 && !q.ballot.closed() {
			return register{q.ballot, r.accepted}, true
		}
	case phaseAccept:
		if order < 0 && mutant.Breaks("accept-ignores-promise") {
			return register{r.promised, q.entry}, true
		}
		if order >= 0 && (q.entry.compare(r.accepted) >= 0 || mutant.Breaks("accept-goes-back")) {
			return register{q.ballot, q.entry}, true
		}
	case phaseConfirm:
		return r, order >= 0
	}
	return r, false
}

// castVote answers a leader, which may be this node. It does not block.
func (s *Service) castVote(p *pendingVote) {
	switch {
	case p.phase == phaseConfirm && len(p.keys) == 0:
		p.respond(s.decide(p, time.Now()))
	case p.phase == phaseConfirm || p.entry.size() > largeEntry:
		s.start(func() { s.voteSlowly(p) })
	default:
		if first := s.votes.add(p); first {
			s.start(s.voteInGroups)
		}
	}
}

// pendingVote is a request at an acceptor.
type pendingVote struct {
	voteRequest
	atLeader bool
	viewID   uint64
	deadline time.Time
	respond  func(vote)
}

// voteInGroups decides the queued requests in order. Those that arrive during one sync share the next.
func (s *Service) voteInGroups() {
	for group := s.votes.take(nil); len(group) > 0; group = s.votes.take(group) {
		s.answer(s.prepareStore(group)...)
	}
}

// prepareStore runs a group in the store, and returns the requests for which that is now ready. The others get workers.
func (s *Service) prepareStore(group []*pendingVote) (ready []*pendingVote) {
	s.voteTasks = slices.Grow(s.voteTasks[:0], len(group))[:len(group)]
	defer clear(s.voteTasks)
	tasks, now := make([]*engine.Task, 0, len(group)), time.Now()
	for i, p := range group {
		if task := &s.voteTasks[i]; p.needsStore() && now.Before(p.deadline) {
			task.Slot, task.Func = p.slot, p
			tasks = append(tasks, task)
		}
	}
	s.do(tasks...)
	ready = group[:0]
	for i, p := range group {
		if s.voteTasks[i].Err == nil {
			ready = append(ready, p)
		} else {
			s.start(func() { s.voteSlowly(p) })
		}
	}
	return ready
}

func (p *pendingVote) needsStore() bool {
	return p.phase == phaseAccept && (p.entry.hasChanges() || p.entry.intent != nil)
}

// predecessor returns the changes that the store must have before the entry is accepted.
func (p *pendingVote) predecessor() []engine.Proposal {
	switch {
	case mutant.Breaks("skips-predecessor"):
		return nil
	case mutant.Breaks("acceptor-applies-at-once"):
		return slices.Concat(p.entry.previous, p.entry.changes)
	case p.atLeader: // it has applied them before it proposed the entry
		return nil
	}
	return p.entry.previous
}

// Run applies the predecessor's changes, and checks that the store could apply the entry's own. It fails if something
// must be fetched first.
func (p *pendingVote) Run(access *engine.Access) {
	checked{committed{changes: p.predecessor()}}.Run(access)
	requireApplicable(access, p.entry.uncommitted())
}

// voteSlowly decides a request on its own, and fetches what the store misses for it.
func (s *Service) voteSlowly(p *pendingVote) {
	if p.needsStore() && time.Now().Before(p.deadline) {
		leader := s.view.Load().nodes[p.ballot.store]
		err := s.apply(p.slot, leader, p.predecessor())
		if err == nil {
			err = s.makeApplicable(leader, p.entry.uncommitted())
		}
		if err != nil {
			p.respond(vote{})
			return
		}
	}
	s.answer(p)
}

// answer decides requests for which the store is ready, syncs it, and responds. Requests past their deadline are
// refused, because reaping relies on a bound on the age of changes.
func (s *Service) answer(group ...*pendingVote) {
	votes, mustSync := make([]vote, len(group)), false
	for i, p := range group {
		challenges := p.phase == phasePrepare && s.incumbent(p.slot, s.view.Load().nodes[p.ballot.store]) != ""
		if now := time.Now(); !challenges && now.Before(p.deadline) {
			votes[i] = s.describeStore(p, s.decide(p, now))
		}
		if votes[i].granted && p.phase != phaseConfirm {
			votes[i].granted = s.registers.persist(p.slot) == nil
		}
		if votes[i].granted && p.phase == phaseAccept && s.ReplicaJournal.On() {
			s.ReplicaJournal.AddProposals(p.entry.previous)
		}
		mustSync = mustSync || (p.phase == phasePrepare && !mutant.Breaks("promise-not-synced")) ||
			(p.phase == phaseAccept && !mutant.Breaks("accept-not-synced"))
	}
	if mustSync {
		if err := s.Store.Sync(); err != nil {
			clear(votes)
		}
	}
	s.Batching.Hold()
	defer s.Batching.Release()
	for i, p := range group {
		p.respond(votes[i])
	}
}

// decide applies a request to the register in memory. The view is checked under the lock, so that no vote of an
// earlier view follows a copy of the registers.
func (s *Service) decide(q *pendingVote, now time.Time) vote {
	v := vote{voter: voter{s.Self, s.Peers.NeedsBootstrap()}}
	s.registers.mu.Lock()
	defer s.registers.mu.Unlock()
	a := s.registers.of(q.slot)
	after, granted := a.decide(&q.voteRequest)
	v.promised = a.promised
	if !granted || !s.hasView(q.viewID) {
		return v
	}
	if after != a.register {
		s.registers.set(row{q.slot, after}, now)
	}
	if q.phase == phasePrepare {
		v.accepted = a.accepted
	}
	v.granted, a.heard = true, now
	return v
}

// describeStore adds to a vote what the leader needs to know of the store.
func (s *Service) describeStore(p *pendingVote, v vote) vote {
	if p.describesStore() {
		v.root = s.root(p.slot)
	}
	for _, key := range p.keys {
		context, err := s.contextOf(key)
		v.contexts, v.granted = append(v.contexts, context), v.granted && err == nil
	}
	return v
}

// incumbent returns the leader that a challenger should leave in place, or "": one that precedes it in the preference
// list, and is active. Without this rule, two primaries that cannot reach each other would keep deposing each other.
func (s *Service) incumbent(slot object.Slot, challenger ring.NodeID) ring.NodeID {
	v, a := s.view.Load(), s.registers.get(slot)
	leader, primaries := v.nodes[a.promised.store], v.table.Primaries(slot)
	rank := slices.Index(primaries, leader)
	if rank < 0 || rank >= slices.Index(primaries, challenger) || time.Since(a.heard) >= silentTicks*s.tick() ||
		!s.responsive(leader) {
		return ""
	}
	return leader
}
