package serial

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kindredkv/kindred/cluster/ring"
	"github.com/kindredkv/kindred/cluster/transport"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// errNoQuorum means that a round has failed.
var errNoQuorum = errors.New("too few acceptors have voted")

// round asks all acceptors of a slot for a vote. It ends when the votes are a quorum, or the responsive acceptors can
// no longer make them one. Its methods do not block.
type round struct {
	t      *term
	own    pendingVote // has the request
	due    time.Time
	offset int64 // see clockCheck
	done   func(error)

	mu       sync.Mutex // guards the fields below
	awaited  []ring.NodeID
	voters   []voter
	votes    []vote // those of the voters, unless they only say yes
	withheld bool   // the own vote is cast when only that is missing
	ended    bool

	awaitedBuf [3]ring.NodeID
	votersBuf  [2]voter
}

// startRound starts a round. It may call done before it returns.
func (t *term) startRound(q voteRequest, done func(error)) *round {
	q.slot, q.ballot = t.slot, t.ballot
	t.s.counters.rounds.Add(1)
	r := &round{t: t, own: pendingVote{voteRequest: q, viewID: t.view.id, atLeader: true}, done: done}
	if q.entry.size() > largeEntry {
		t.s.resume(r.send)
	} else {
		r.send()
	}
	return r
}

// vote is the blocking form of startRound. It returns the votes of a quorum.
func (t *term) vote(q voteRequest) ([]vote, error) {
	var r *round
	err := await(func(done func(error)) { r = t.startRound(q, done) })
	return r.votes, err
}

func (r *round) send() {
	s, q, acceptors := r.t.s, &r.own.voteRequest, r.t.view.acceptors(r.t.slot)
	payload := appendVoteRequest(make([]byte, 0, entryOverhead+q.entry.size()), q)
	r.due, r.offset = dueAfter(payload), s.clock.offset(q.entry)
	r.own.deadline = r.due.Add(s.timeout())
	r.own.respond = func(v vote) {
		v.node = s.Self
		r.receive(v)
	}
	r.awaited, r.voters = append(r.awaitedBuf[:0], acceptors...), r.votersBuf[:0]
	withheld := s.clock.jumped(r.offset) && len(acceptors) > 1 && !mutant.Breaks("votes-first-after-jump")
	r.withheld = withheld
	for _, id := range acceptors {
		if id != s.Self {
			s.call(r.t.view, id, kindVote, payload, func(answer response) { r.receive(voteOf(id, q, answer)) })
		}
	}
	if !withheld {
		s.castVote(&r.own)
	}
	s.watchdog.watch(r)
}

// receive counts an acceptor's answer.
func (r *round) receive(v vote) {
	t, q := r.t, &r.own.voteRequest
	if v.promised.compare(q.ballot) > 0 {
		t.rival.Store(v.promised.counter)
	}
	r.mu.Lock()
	if r.ended {
		r.mu.Unlock()
		return
	}
	r.awaited = slices.DeleteFunc(r.awaited, func(id ring.NodeID) bool { return id == v.node })
	if v.granted {
		r.voters = append(r.voters, v.voter)
	}
	if v.granted && q.describesStore() {
		r.votes = append(r.votes, v)
	}
	won := r.won()
	lost := !won && (!v.granted || len(r.awaited) == 0) && r.hopeless()
	cast := r.withheld && t.view.isQuorum(t.slot, append(slices.Clip(r.voters), voter{node: t.s.Self}))
	r.ended, r.withheld = won || lost, r.withheld && !cast
	r.mu.Unlock()

	if cast {
		t.s.castVote(&r.own)
	}
	switch {
	case won:
		t.s.clock.accept(r.offset)
		r.done(nil)
	case lost:
		r.done(errNoQuorum)
	}
}

// won reports whether the votes are a quorum. mu must be held.
func (r *round) won() bool {
	if p := r.own.phase; p == phasePrepare && mutant.Breaks("leads-without-majority") ||
		p == phaseAccept && mutant.Breaks("replies-before-majority") {
		return len(r.voters) > 0
	}
	return r.t.view.isQuorum(r.t.slot, r.voters)
}

// hopeless reports whether it is not worth waiting for more votes. mu must be held.
func (r *round) hopeless() bool {
	s := r.t.s
	longest := s.timeout() + transport.TransferTime(2*maxChanges) // calls without progress time out sooner
	return s.stopping() || time.Since(r.due) > longest ||
		!s.mayReachQuorum(r.t.view, r.t.slot, r.voters, r.awaited, r.due)
}

func (r *round) check() bool {
	r.mu.Lock()
	waits, s := !r.ended, r.t.s
	if !waits || (!s.overdue(r.due) && !s.stopping()) {
		r.mu.Unlock()
		return waits
	}
	for _, id := range r.awaited {
		s.probe(id, r.due)
	}
	lost := r.hopeless()
	r.ended = lost
	r.mu.Unlock()
	if lost {
		r.done(errNoQuorum)
	}
	return !lost
}

// voteOf decodes an acceptor's response. Any failure is a vote that is not granted.
func voteOf(id ring.NodeID, q *voteRequest, r response) vote {
	v, err := decode(r.payload, readVote)
	v.node = id
	v.granted = v.granted && err == nil && r.status == statusOK && len(v.contexts) == len(q.keys) &&
		(q.phase != phasePrepare || v.accepted != nil)
	return v
}

// mayReachQuorum reports whether voters and those others that may still answer are a quorum.
func (s *Service) mayReachQuorum(v *view, slot object.Slot, voters []voter, others []ring.NodeID, due time.Time) bool {
	all := append(make([]voter, 0, 8), voters...)
	for _, id := range others {
		if s.mayAnswer(id, due) {
			all = append(all, voter{id, s.Peers.IsBootstrapping(id)})
		}
	}
	return v.isQuorum(slot, all)
}

// hasMajority reports whether the responsive acceptors of a slot are a quorum.
func (s *Service) hasMajority(v *view, slot object.Slot) bool {
	return s.mayReachQuorum(v, slot, nil, v.acceptors(slot), time.Time{})
}
