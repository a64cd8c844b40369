package serial

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// Ordinary keys have one order only if one node leads both registers of their group. So from a group's first serial
// request on, every takeover is of both: it collects the promises for both, commits the adopted entry of both, and only
// then serves. Of two nodes that have done so, the earlier has lost both registers.

// jointBallots is the lowest counter in the ordinary register of such a group. A later ballot must be higher, and so
// tells its own leader to take the serial register too. The ordinary register is never closed, so its epochs are free.
const jointBallots = 2 << epochShift

func (l *leader) newTerm() *term {
	return &term{
		leader: l, ballot: ballot{l.counter, l.s.Store.Node()}, began: time.Now(), locks: map[object.Slot]*lock{},
		finished: map[requestID]bool{}, txns: map[requestID]*openTxn{}, admitting: map[*pending]bool{},
	}
}

// takeOver begins a term and its partner in the background, and passes them the early requests.
func (l *leader) takeOver() {
	t, other := l.newTerm(), l.other.newTerm()
	l.takeover = t
	l.watchEarly(t)
	l.s.resume(func() {
		why := t.prepareWith(other)
		l.post(func() {
			l.counter, l.other.counter = t.ballot.counter, other.ballot.counter
			switch {
			case why != statusOK || l.stopped:
				l.endTakeover(cmp.Or(why, statusNotDone))
			case t.partner == nil:
				l.begin(t)
			default:
				l.begin(t, t.partner)
			}
		})
	})
}

// prepareWith prepares a term, and the other Service's as its partner if the group needs one. It blocks.
func (t *term) prepareWith(other *term) status {
	why := t.prepare()
	if why != statusOK || (t.s.ordinary && (t.ballot.counter < jointBallots || mutant.Breaks("leads-one-register"))) {
		return why
	}
	if other.s.ordinary {
		other.ballot.counter = max(other.ballot.counter, jointBallots)
	}
	why = other.prepare()
	switch why {
	case statusOK:
		t.partner, other.partner = other, t
	case statusClosed: // so no node runs serial commands
		return statusOK
	}
	return why
}

// begin deposes the current terms. The new ones serve once all of them have committed their adopted entries.
func (l *leader) begin(terms ...*term) {
	left := len(terms)
	for _, t := range terms {
		t.leader.term.depose()
		t.commitAdopted(func() {
			left--
			if left > 0 {
				return
			}
			if slices.ContainsFunc(terms, func(t *term) bool { return t.deposed }) {
				l.endTakeover(statusNotDone)
				return
			}
			for _, t := range terms {
				t.leader.term = t
			}
			l.endTakeover(statusOK)
		})
	}
}

// endTakeover continues the early requests. Those for the other leader may need a takeover of their own.
func (l *leader) endTakeover(why status) {
	early := l.early
	l.early, l.takeover = nil, nil
	for _, p := range early {
		switch {
		case why == statusOK && p.to.term != nil:
			p.to.term.admit(p)
		case p.to == l:
			l.fail(cmp.Or(why, statusNotDone), p)
		default:
			p.to.arrive(p)
		}
	}
}

// rivalMargin is by how much a leader passes a ballot that has outbid it. A challenger raises its own promise with each
// failed takeover, and would otherwise be ahead again when the new ballot arrives.
const rivalMargin = 32

// prepare collects the promises of a quorum, and adopts the latest entry of each slot. It blocks.
func (t *term) prepare() status {
	s := t.s
	for try := 0; try == 0 || (try < 3 && t.outbid()); try++ { // this node may have missed some ballots
		above := ballot{counter: max(t.ballot.counter, t.rival.Load(), s.registers.promised(t.Slots[0]).counter)}
		if t.rival.Load() > 0 && t.outbid() {
			above.counter += rivalMargin
		}
		t.ballot.counter = above.counter + 1
		r := t.newRound(voteRequest{phase: phasePrepare})
		if !t.ballot.closed() { // only the others can tell that it has been reopened
			r.order = decidesFirst // a node that cannot lead must not depose others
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

// commitAdopted commits the adopted entry under the term's ballot. A minority may hold another proposal, which a later
// leader would otherwise prefer.
func (t *term) commitAdopted(then func()) {
	t.s.counters.takeovers.Add(1)
	b := &batch{term: t, changes: t.state.changes, needsEntry: t.state.hasChanges() || !mutant.Breaks("no-rewrite")}
	b.then, b.newest, b.journaled = then, newestOf(b.changes), [][]engine.Proposal{t.state.previous, b.changes}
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
	return !t.stopped && !t.deposed && t.view == s.view.Load() && !t.yields() &&
		t.ballot.compare(s.registers.promised(t.Slots[0])) >= 0 &&
		(!t.outbid() || (len(t.locks) > 0 && time.Since(t.began) < s.timeout()/4))
}

// yields reports whether slots wait for this node to catch up or to get space, while another could lead.
func (t *term) yields() bool {
	s := t.s
	return t.behind && (s.Coordinator.Lagging() || s.Store.DiskNearlyFull()) && s.Peers.IsSlow(s.Self) &&
		!s.Peers.IsSlow(s.Peers.FirstOf(t.Primaries, nil, math.MaxInt64))
}
