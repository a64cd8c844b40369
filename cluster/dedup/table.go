// Package dedup makes a write take effect exactly once, although several nodes may be asked to run it.
//
// A node that forwards a write gives it a RequestID. If the coordinator is unresponsive, the write is sent to another
// one as the next attempt. Whatever the first coordinator did, or does when it resumes, only one attempt may take
// effect:
//
//   - Each store records the request ids of the changes it holds, together with the commands' replies.
//   - Before a retry, its coordinator prepares: it asks the other replicas whether they hold the effect of an earlier
//     attempt. If one does, the recorded reply is returned and the command is not run again. A replica that does not
//     promises to reject earlier attempts from then on.
//   - A coordinator whose change is rejected because of such a promise rolls it back.
//   - The first other store to receive a change also receives its request id, whichever message carries the change:
//     see Unshared.
//
// Each store thus votes for one attempt, as a Paxos acceptor does for a ballot: Lamport, Paxos Made Simple (2001),
// section 2.2. Replies are recorded as in RIFL (Lee et al., SOSP 2015).
//
// Start with Table, which holds one store's records. The package only decides; package coordinator does the I/O.
package dedup

import (
	"sync"
	"time"
)

// Table is one store's record of effects and promises. It is safe for concurrent use, but calls about a command must
// come from the shard that owns its keys, so that a record and its change are atomic.
type Table struct {
	stripes [stripes]stripe
}

const stripes = 16

// stripe is an independently locked part of the table.
type stripe struct {
	mu       sync.Mutex // guards the fields below
	effects  generations[effect]
	promises generations[uint8] // the attempt that was promised
	replies  [2][]byte          // reply bytes of the two generations of effects
}

// state is the status of an effect at this store.
type state uint8

const (
	held       state = iota
	reserved         // another store holds it, and this one may receive it without the request id
	rolledBack       // this store has rolled it back
)

// effect is a change that the store knows of.
type effect struct {
	attempt  uint8
	state    state
	known    bool   // the reply was recorded
	from, to uint32 // the reply's range in stripe.replies
}

// New returns a table that retains effects and promises for at least the given durations.
func New(effects, promises time.Duration) *Table {
	t := &Table{}
	for i := range t.stripes {
		t.stripes[i].effects.lifetime = effects.Milliseconds()
		t.stripes[i].promises.lifetime = promises.Milliseconds()
	}
	return t
}

func (t *Table) stripe(m RequestID) *stripe { return &t.stripes[m.command().page().number%stripes] }

// Admits reports whether the store may accept the effect of an attempt: it holds no other attempt's effect and has made
// no promise to a later one.
func (t *Table) Admits(m RequestID) bool {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if promised, ok := s.promises.find(m.command()); ok && promised > m.Attempt {
		return false
	}
	e, ok := s.effects.find(m.command())
	return !ok || e.attempt == m.Attempt || e.state == rolledBack
}

// Holds reports whether the store has the effect of an attempt.
func (t *Table) Holds(m RequestID) bool {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.command())
	return ok && e.attempt == m.Attempt && e.state == held
}

// HoldsAny is Holds for any attempt of the command.
func (t *Table) HoldsAny(m RequestID) bool {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.command())
	return ok && e.state == held
}

// Record records that the store holds the effect of an attempt. reply is nil if it is unknown. now is in milliseconds,
// on any clock.
func (t *Table) Record(m RequestID, reply []byte, now int64) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotate(now)
	e := effect{attempt: m.Attempt, known: reply != nil && len(s.replies[0])+len(reply) <= maxReplyBytes}
	if e.known {
		e.from = uint32(len(s.replies[0]))
		s.replies[0] = append(s.replies[0], reply...)
		e.to = uint32(len(s.replies[0]))
	}
	s.effects.put(m.command(), e)
}

// rotate starts a new generation of effects if the current one has expired. mu must be held.
func (s *stripe) rotate(now int64) {
	if s.effects.rotate(now) {
		s.replies[0], s.replies[1] = s.replies[1][:0], s.replies[0]
	}
}

// maxReplyBytes bounds the replies in one generation of a stripe.
const maxReplyBytes = 16 << 20

// Undo records that the store has rolled back the effect of an attempt.
func (t *Table) Undo(m RequestID) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.effects.find(m.command()); ok && e.attempt == m.Attempt {
		s.effects.put(m.command(), effect{attempt: m.Attempt, state: rolledBack})
	}
}

// Forget removes the record of an attempt whose change was not committed.
func (t *Table) Forget(m RequestID) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.effects.find(m.command()); ok && e.attempt == m.Attempt {
		s.effects.remove(m.command())
	}
}

// Response is a store's response to a prepare.
type Response uint8

const (
	// Free means that the store does not hold the command's effect, and promises to reject earlier attempts.
	Free Response = iota
	// Held means that it holds the effect of this attempt or an earlier one.
	Held
	// Later means that it holds the effect of a later attempt, or has made a promise to one.
	Later
	// InDoubt means that it holds the effect but may have to roll it back, or that another store has reserved the
	// command.
	InDoubt
	// RolledBack is like Free, from a store that has rolled the effect back. Any other store may have received the
	// effect before the rollback.
	RolledBack
)

// Prepare handles the prepare request of an attempt. reply is the command's reply if the response is Held and the reply
// is known.
func (t *Table) Prepare(m RequestID, now int64) (a Response, reply []byte) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.command())
	if ok && e.attempt > m.Attempt {
		return Later, nil
	}
	if ok && e.state != rolledBack {
		if e.state == reserved {
			return InDoubt, nil
		}
		if !e.known {
			return Held, nil
		}
		_, old := s.effects.at(m.command())
		return Held, append([]byte{}, s.replies[old][e.from:e.to]...)
	}
	if promised, ok := s.promises.find(m.command()); ok && promised > m.Attempt {
		return Later, nil
	}
	s.promises.rotate(now)
	s.promises.put(m.command(), m.Attempt)
	if ok {
		return RolledBack, nil
	}
	return Free, nil
}

// Reserve is like Prepare, for a coordinator that is the only holder of its attempt's effect and wants to keep it.
// After the response Free, the store rejects all other attempts and answers their prepares with InDoubt. Later is
// returned for any other attempt, earlier or later.
func (t *Table) Reserve(m RequestID, now int64) Response {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.command())
	promised, _ := s.promises.find(m.command())
	ok = ok && e.state != rolledBack
	switch {
	case ok && e.attempt != m.Attempt, !ok && promised > m.Attempt:
		return Later
	case ok && e.state == held:
		return Held
	}
	s.rotate(now)
	s.effects.put(m.command(), effect{attempt: m.Attempt, state: reserved})
	return Free
}
