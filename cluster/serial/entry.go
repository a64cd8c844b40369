package serial

import (
	"cmp"
	"slices"
	"time"

	"github.com/kindredkv/kindred/engine"
	"github.com/kindredkv/kindred/engine/causal"
	"github.com/kindredkv/kindred/engine/object"
	"github.com/kindredkv/kindred/internal/mutant"
)

// ballot identifies one period of leadership of a slot.
type ballot struct {
	counter uint64
	store   causal.Node
}

func (b ballot) compare(o ballot) int {
	return cmp.Or(cmp.Compare(b.counter, o.counter), cmp.Compare(b.store, o.store))
}

// requestID identifies a batch of commands, or one attempt of a transaction. A store's numbers only grow.
type requestID struct {
	store  causal.Node
	number causal.Time
}

// entry is the value of a slot's register. It is immutable once proposed, and so are its slices.
type entry struct {
	ballot ballot
	seq    uint64
	// previous holds the changes of the entry before, which are committed. An acceptor applies them before it accepts.
	previous []engine.Proposal
	// changes are committed once a majority has accepted this entry.
	changes []engine.Proposal

	intent    *intent // blocks the slot; usually nil
	decisions []decision
	sessions  []session
}

// intent holds a transaction's changes of a slot until its home slot has decided.
type intent struct {
	txn     requestID
	home    object.Slot
	changes []engine.Proposal
}

// decision records in the home slot that a transaction has committed, until its intents in other slots are resolved.
type decision struct {
	txn   requestID
	slots []object.Slot
}

// session is the latest request of one origin that took effect. An origin has one request per slot in flight.
type session struct {
	id    requestID
	reply []byte    // empty if it was too long to keep
	since time.Time // when this process learned of a long reply
}

const (
	// A reply of up to shortReply bytes stays in its session, and one of up to longReply while it may be retried.
	shortReply = 128
	longReply  = 64 << 10
)

func (e *entry) compare(o *entry) int {
	if mutant.Breaks("newest-by-number") {
		return cmp.Compare(e.seq, o.seq)
	}
	return cmp.Or(e.ballot.compare(o.ballot), cmp.Compare(e.seq, o.seq))
}

// next returns the successor of a committed entry, without changes.
func (e *entry) next() *entry {
	n := *e
	n.previous, n.changes = e.changes, nil
	return &n
}

// hasChanges reports whether stores may have to apply changes of the entry.
func (e *entry) hasChanges() bool { return len(e.previous)+len(e.changes) > 0 }

// idle reports whether the entry can stay in a register indefinitely.
func (e *entry) idle() bool {
	return !e.hasChanges() && e.intent == nil && len(e.decisions) == 0 &&
		!slices.ContainsFunc(e.sessions, func(s session) bool { return len(s.reply) > shortReply })
}

// uncommitted returns the changes that a later leader may have to commit.
func (e *entry) uncommitted() []engine.Proposal {
	if e.intent == nil {
		return e.changes
	}
	return slices.Concat(e.changes, e.intent.changes)
}

// names reports whether the entry has a change of a key.
func (e *entry) names(key object.Key) bool {
	is := func(p engine.Proposal) bool { return p.Key == key }
	return slices.ContainsFunc(e.previous, is) || slices.ContainsFunc(e.uncommitted(), is)
}

// sessionOf returns an origin's session, which is zero if it has none.
func (e *entry) sessionOf(store causal.Node) session {
	for _, s := range e.sessions {
		if s.id.store == store && !mutant.Breaks("retry-ignores-session") {
			return s
		}
	}
	return session{}
}

// record replaces an origin's session.
func (e *entry) record(id requestID, reply []byte) {
	if len(reply) > longReply {
		reply = nil
	}
	others := slices.DeleteFunc(slices.Clone(e.sessions), func(s session) bool { return s.id.store == id.store })
	e.sessions = append(others, newSession(id, reply))
}

// trim drops the sessions of stores that have left the view, and long replies beyond an age.
func (e *entry) trim(v *view, age time.Duration) {
	left := func(s session) bool { return v.nodes[s.id.store] == "" }
	expired := func(s session) bool { return len(s.reply) > shortReply && time.Since(s.since) > age }
	if !slices.ContainsFunc(e.sessions, left) && !slices.ContainsFunc(e.sessions, expired) {
		return
	}
	e.sessions = slices.DeleteFunc(slices.Clone(e.sessions), left)
	for i := range e.sessions {
		if expired(e.sessions[i]) {
			e.sessions[i].reply = nil
		}
	}
}

func newSession(id requestID, reply []byte) session {
	s := session{id: id, reply: reply}
	if len(reply) > shortReply {
		s.since = time.Now()
	}
	return s
}

// decided reports whether the entry records that a transaction has committed.
func (e *entry) decided(txn requestID) bool {
	return slices.ContainsFunc(e.decisions, func(d decision) bool { return d.txn == txn })
}

// register is what an acceptor keeps on disk for a slot.
type register struct {
	promised ballot
	accepted *entry // never nil
}

// join returns the register that has the votes of both.
func (r register) join(o register) register {
	if o.promised.compare(r.promised) > 0 {
		r.promised = o.promised
	}
	if o.accepted.compare(r.accepted) > 0 {
		r.accepted = o.accepted
	}
	return r
}
