package serial

import (
	"cmp"
	"math"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// takeOver begins a term in the background, and passes it the early requests.
func (l *leader) takeOver() {
	t := &term{leader: l, ballot: ballot{l.counter, l.s.Store.Node()}, began: time.Now()}
	t.locks, t.finished = map[object.Slot]*lock{}, map[requestID]bool{}
	t.txns, t.admitting = map[requestID]*openTxn{}, map[*pending]bool{}
	l.s.resume(func() {
		why := t.prepare()
		l.post(func() {
			early := l.early
			l.early, l.counter = nil, t.ballot.counter
			if why != statusOK || l.stopped {
				l.fail(cmp.Or(why, statusNotDone), early...)
				return
			}
			l.term = t
			t.begin()
			for _, p := range early {
				t.admit(p)
			}
		})
	})
}

// rivalMargin is by how much a leader passes a ballot that has outbid it. A challenger raises its own promise with each
// failed takeover, and would otherwise be ahead again when the new ballot arrives.
const rivalMargin = 32

// prepare collects the promises of a quorum, and adopts the latest entry of each slot. It blocks.
func (t *term) prepare() status {
	s := t.s
	for try := 0; try == 0 || (try < 3 && t.outbid()); try++ { // this node may have missed some ballots
		above := ballot{counter: max(t.ballot.counter, t.rival.Load(), s.registers.promised(t.Slots[0]).counter)}
		if s.Store.Standalone() {
			above = above.reopened()
		}
		if t.rival.Load() > 0 && t.outbid() {
			above.counter += rivalMargin
		}
		t.ballot.counter = above.counter + 1
		r := t.newRound(voteRequest{phase: phasePrepare})
		if !t.ballot.closed() { // only the others can tell that it has been reopened
			r.order = votesFirst // a node that cannot lead must not depose others
		}
		if err := await(r.start); err == nil {
			t.adopt(r.votes)
			return statusOK
		}
	}
	if t.ballot.closed() {
		return statusClosed
	}
	return statusNotDone
}

func (t *term) adopt(votes []vote) {
	latest := &partition{}
	for _, v := range votes {
		for i := 0; i < len(v.rows) && (v.node == t.s.Self || !mutant.Breaks("takes-own-entry")); i++ {
			latest.merge(v.rows[i])
		}
	}
	for r := range latest.all {
		t.state.combine(r.accepted)
	}
	if mutant.Breaks("takeover-drops-intent") {
		t.state.intents = nil
	}
}

// begin commits the adopted entry under the term's ballot. A minority may hold another proposal, which a later leader
// would otherwise prefer.
func (t *term) begin() {
	t.s.counters.takeovers.Add(1)
	b := &batch{term: t, changes: t.state.changes, needsEntry: t.state.hasChanges() || !mutant.Breaks("no-rewrite")}
	b.newest, b.journaled = newestOf(b.changes), [][]engine.Proposal{t.state.previous, b.changes}
	t.state.ballot, t.state.changes, t.behind = t.ballot, nil, true
	addAll(&t.changing, t.Slots)
	t.propose(b)
}

// outbid reports whether an acceptor will not vote in this term.
func (t *term) outbid() bool { return t.rival.Load() >= t.ballot.counter }

// valid reports whether this node still leads, as far as it knows. A failed challenger's promise excludes its acceptor,
// so the term is then renewed, but not so often that no transaction could keep its locks.
func (t *term) valid() bool {
	s := t.s
	return !t.stopped && t.view == s.view.Load() && t.ballot.compare(s.registers.promised(t.Slots[0])) >= 0 &&
		!t.yields() && (!t.outbid() || (len(t.locks) > 0 && time.Since(t.began) < s.timeout()/4))
}

// yields reports whether slots wait for this node to catch up, while another could lead.
func (t *term) yields() bool {
	s := t.s
	return t.behind && s.Coordinator.Lagging() && !s.Peers.IsSlow(s.Peers.FirstOf(t.Primaries, nil, math.MaxInt64)) &&
		s.Peers.IsSlow(s.Self)
}
