// Package dedup has a command take effect once, although several nodes may be asked to run it.
//
// A node that passes a write on marks it. When its coordinator is silent, another is asked to run it, as the next attempt. Whatever
// the first one did, or does when it wakes, only one of the two attempts may take effect:
//
//   - A store notes the marks of the changes that it holds, with the commands' replies.
//   - The coordinator of a further attempt first asks the other replicas whether they hold the effect of an earlier one. If one does, the command
//     is not run again, and has the reply that was noted. A replica that does not promises to take no change of an earlier attempt from then on.
//   - A coordinator whose change is refused for such a promise takes its own change back.
//   - The first other store to get a change gets its mark, whichever message brings it: see Unshared.
//
// Each store thus votes for one attempt, as acceptors of Paxos do for a ballot: Lamport, Paxos Made Simple (2001), section 2.2. The notes of
// replies are those of RIFL (Lee et al., SOSP 2015).
//
// A Table is one store's notes. It decides and does nothing else.
package dedup

import (
	"sync"
	"time"
)

// Table is what one store knows of marked commands. Its methods may be called from any goroutine; those about one command must be called by
// the applier of its keys, so that a note and the change that it is about are one step.
type Table struct {
	stripes [stripes]stripe
}

const stripes = 16

// stripe is a part of the table.
type stripe struct {
	mu      sync.Mutex // guards the rest
	effects generations[effect]
	claims  generations[uint8] // the attempt that was promised to
	replies [2][]byte          // of the effects of the two generations
}

// state is what a store has to do with an effect.
type state uint8

const (
	held     state = iota
	reserved       // another store holds it, and this one may get it without the mark
	undone         // the store has taken it back
)

// effect is a change that the store knows of.
type effect struct {
	attempt  uint8
	state    state
	known    bool   // the reply is
	from, to uint32 // the reply, in replies
}

// New returns a table that remembers effects for at least the one time and promises for at least the other.
func New(effects, promises time.Duration) *Table {
	t := &Table{}
	for i := range t.stripes {
		t.stripes[i].effects.life = effects.Milliseconds()
		t.stripes[i].claims.life = promises.Milliseconds()
	}
	return t
}

func (t *Table) stripe(m Mark) *stripe { return &t.stripes[m.name().page().number%stripes] }

// Admits reports whether the store may take the effect of an attempt: it has neither that of another one, nor promised a later one not to.
func (t *Table) Admits(m Mark) bool {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if promised, ok := s.claims.find(m.name()); ok && promised > m.Attempt {
		return false
	}
	e, ok := s.effects.find(m.name())
	return !ok || e.attempt == m.Attempt || e.state == undone
}

// Holds reports whether the store has the effect of an attempt.
func (t *Table) Holds(m Mark) bool {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.name())
	return ok && e.attempt == m.Attempt && e.state == held
}

// Note notes that the store holds the effect of an attempt, and the command's reply, nil when that is not known. now is a time in
// milliseconds, of any clock.
func (t *Table) Note(m Mark, reply []byte, now int64) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.turn(now)
	e := effect{attempt: m.Attempt, known: reply != nil && len(s.replies[0])+len(reply) <= mostReplies}
	if e.known {
		e.from = uint32(len(s.replies[0]))
		s.replies[0] = append(s.replies[0], reply...)
		e.to = uint32(len(s.replies[0]))
	}
	s.effects.put(m.name(), e)
}

// turn begins another generation of effects when it is time. mu is held.
func (s *stripe) turn(now int64) {
	if s.effects.turn(now) {
		s.replies[0], s.replies[1] = s.replies[1][:0], s.replies[0]
	}
}

// mostReplies bounds the bytes of replies in a generation of a stripe.
const mostReplies = 16 << 20

// Undo notes that the store has taken back the effect of an attempt.
func (t *Table) Undo(m Mark) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.effects.find(m.name()); ok && e.attempt == m.Attempt {
		s.effects.put(m.name(), effect{attempt: m.Attempt, state: undone})
	}
}

// Forget notes that the store does not hold the effect of an attempt: the change was not committed.
func (t *Table) Forget(m Mark) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e, ok := s.effects.find(m.name()); ok && e.attempt == m.Attempt {
		s.effects.remove(m.name())
	}
}

// Answer is what a store says to a claim.
type Answer uint8

const (
	// Free: the store does not hold the command's effect, and takes no earlier attempt's from now on.
	Free Answer = iota
	// Held: it holds the effect of this attempt, or of an earlier one.
	Held
	// Later: it holds the effect of a later one, or has promised it not to take this one's.
	Later
	// Unsure: it holds the effect, and may have to take it back; or another store has reserved the command.
	Unsure
	// Undone is Free of a store that has taken the effect back. Any other store may have got that meanwhile.
	Undone
)

// Claim asks for a command on behalf of an attempt. reply is that of the command when the answer is Held and the reply is known.
func (t *Table) Claim(m Mark, now int64) (a Answer, reply []byte) {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.name())
	if ok && e.attempt > m.Attempt {
		return Later, nil
	}
	if ok && e.state != undone {
		if e.state == reserved {
			return Unsure, nil
		}
		if !e.known {
			return Held, nil
		}
		_, old := s.effects.at(m.name())
		return Held, append([]byte{}, s.replies[old][e.from:e.to]...)
	}
	if promised, ok := s.claims.find(m.name()); ok && promised > m.Attempt {
		return Later, nil
	}
	s.claims.turn(now)
	s.claims.put(m.name(), m.Attempt)
	if ok {
		return Undone, nil
	}
	return Free, nil
}

// Reserve is Claim for a coordinator that holds the effect of its attempt alone, and wants to keep it. Where the answer is Free, the store takes no other
// attempt from then on, and answers their claims with Unsure. Later stands for any other attempt.
func (t *Table) Reserve(m Mark, now int64) Answer {
	s := t.stripe(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.effects.find(m.name())
	promised, _ := s.claims.find(m.name())
	switch ok = ok && e.state != undone; {
	case ok && e.attempt != m.Attempt, !ok && promised > m.Attempt:
		return Later
	case ok && e.state == held:
		return Held
	}
	s.turn(now)
	s.effects.put(m.name(), effect{attempt: m.Attempt, state: reserved})
	return Free
}
